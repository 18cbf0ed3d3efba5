import { NOT_YET_VALID } from '../certificates/causes.ts';
import { isLoopback } from './address.ts';
import type { ConfigOutcome } from './load-config.ts';
import type { NodeConfig } from './node-config.ts';
import type { Trust } from './rules.ts';
import { isStrongToken } from './secrets.ts';
import type { TlsConfig } from './tls.ts';
import { describeFaults, findTlsFaults } from './tls-faults.ts';

export interface ReloadPlan {
  /** The configuration to run with from now on. */
  readonly config: NodeConfig;
  readonly warnings: readonly string[];
  /** Why a part of the settings was refused, and what is in effect. Null: all are applied. */
  readonly error: string | null;
  /** A refused certificate is not yet valid, so the same files can succeed later. */
  readonly isEarly: boolean;
}

/**
 * Decides which of the settings that were read again a running node applies. A working certificate is never replaced by a
 * worse one. But a mistake in one file must not keep a stolen token or authority in another file valid.
 */
export async function planReload(running: NodeConfig, outcome: ConfigOutcome): Promise<ReloadPlan> {
  if (outcome.type === 'exit') {
    const reason = outcome.output.trim();
    const plan = outcome.trust
      ? await applyTrust(running, outcome.trust, reason)
      : { config: running, error: reason };
    return { ...plan, warnings: [], isEarly: false };
  }
  const { config, warnings } = outcome;
  const { all, added } = await compare(running.tls, config.tls);
  if (added.length === 0)
    return { config, warnings: [...warnings, ...describeFaults(all)], error: null, isEarly: false };
  const kept = { ...running, logLevel: config.logLevel, secretFiles: config.secretFiles };
  const plan = await applyTrust(
    kept,
    { ...config, ca: config.tls.ca },
    `${describeFaults(added).join('. ')}.`,
  );
  return { ...plan, warnings, isEarly: added.some(({ kind }) => kind === NOT_YET_VALID) };
}

/** A fault with which the node already runs does not prevent a renewal. */
async function compare(running: TlsConfig, wanted: TlsConfig) {
  const all = await findTlsFaults(wanted, running);
  const known = all.length === 0 ? [] : await findTlsFaults(running);
  const added = all.filter(
    ({ port, kind }) => !known.some((fault) => fault.port === port && fault.kind === kind),
  );
  return { all, added };
}

/** Keeps the certificates, and applies the tokens and authorities that work with them. Never leaves a port without a token. */
async function applyTrust(
  running: NodeConfig,
  trust: Trust,
  reason: string,
): Promise<Pick<ReloadPlan, 'config' | 'error'>> {
  const tls = { ...running.tls, ca: trust.ca };
  const allowsWeak =
    isLoopback(running.listenCluster) || running.insecure || tls.ports.cluster.certificate !== null;
  const isUsable = {
    cluster_token: trust.clusterTokens.length > 0 && (allowsWeak || trust.clusterTokens.every(isStrongToken)),
    manage_token: trust.manageTokens.length > 0,
    tls_ca: trust.ca !== null && (await compare(running.tls, tls)).added.length === 0,
  };
  const config = {
    ...running,
    clusterTokens: (isUsable.cluster_token ? trust : running).clusterTokens,
    manageTokens: (isUsable.manage_token ? trust : running).manageTokens,
    tls: isUsable.tls_ca ? tls : running.tls,
  };
  const applied = Object.entries(isUsable).flatMap(([name, isApplied]) => (isApplied ? name : []));
  const exception =
    applied.length === 0 ? '' : `, except for these, which it has applied: ${applied.join(', ')}`;
  return {
    config,
    error: `${reason} The node keeps its previous certificates, authorities and tokens${exception}.`,
  };
}
