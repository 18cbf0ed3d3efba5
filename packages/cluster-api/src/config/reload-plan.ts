import { NOT_YET_VALID } from '../certificates/refusal-causes.ts';
import { isLoopback, parseAddress } from '../user-input/address.ts';
import type { TrustSettings } from './derive-config.ts';
import type { ConfigOutcome } from './load-config.ts';
import type { NodeConfig } from './node-config.ts';
import { isStrongToken } from './secrets.ts';
import { hasCertificateFor, PORT_NAMES, type TlsConfig } from './tls.ts';
import { describeFaults, findTlsFaults } from './tls-faults.ts';

export interface ReloadPlan {
  /** The configuration to run with from now on. */
  readonly config: NodeConfig;
  readonly warnings: readonly string[];
  /** Why a part of the settings was refused, and what is in effect. Null: all are applied. */
  readonly error: string | null;
  /** Whether a certificate was refused because it is not yet valid. The same files can then succeed later. */
  readonly isNotYetValid: boolean;
}

/**
 * Decides which of the settings that were read again a running node applies. A working certificate is never replaced by
 * a worse one. But a mistake in one file must not keep a stolen token or authority in another file valid. So there are
 * two results:
 *
 * - All reloadable settings are applied, if they are valid, add no certificate fault, and remove no protection.
 * - Otherwise the certificates stay, but the usable tokens and authorities are still applied; see `applyTrust`.
 */
export async function planReload(running: NodeConfig, outcome: ConfigOutcome): Promise<ReloadPlan> {
  if (outcome.type === 'exit') {
    const reason = outcome.output.trim();
    const plan = outcome.trust
      ? await applyTrust(running, outcome.trust, reason)
      : { config: running, error: reason };
    return { ...plan, warnings: [], isNotYetValid: false };
  }
  const { config, warnings } = takeReloadable(running, outcome);
  const { all, added } = await compareTlsFaults(running.tls, config.tls);
  const reasons = [...describeFaults(added), ...findDowngrades(running, outcome.config)];
  if (reasons.length === 0)
    return { config, warnings: [...warnings, ...describeFaults(all)], error: null, isNotYetValid: false };
  const secretFiles = [...new Set([...running.secretFiles, ...config.secretFiles])];
  const keptConfig = { ...running, logLevel: config.logLevel, secretFiles };
  const plan = await applyTrust(keptConfig, { ...config, ca: config.tls.ca }, `${reasons.join('. ')}.`);
  return { ...plan, warnings, isNotYetValid: added.some(({ kind }) => kind === NOT_YET_VALID) };
}

type Loaded = Pick<ReloadPlan, 'config' | 'warnings'>;

/**
 * Returns the running configuration with the new values of the settings that can change at run time. A port that was
 * opened without TLS gets TLS only after a restart.
 */
function takeReloadable(running: NodeConfig, { config, warnings }: Loaded): Loaded {
  const { logLevel, secretFiles, manageTokens, clusterTokens, neutronSecrets, tls } = config;
  const ports = { ...tls.ports };
  const portsWithoutTls = PORT_NAMES.filter(
    (name) => running.tls.ports[name].mode === 'off' && ports[name].mode !== 'off',
  );
  for (const name of portsWithoutTls) ports[name] = running.tls.ports[name];
  return {
    config: {
      ...running,
      logLevel,
      secretFiles,
      manageTokens,
      clusterTokens,
      neutronSecrets,
      tls: { ...tls, ports },
    },
    warnings: [
      ...warnings,
      ...portsWithoutTls.map((name) => `the ${name} port has no TLS until the node is restarted`),
    ],
  };
}

/**
 * Returns a reason if the new settings would remove a protection of this node, or lock its clients out. An empty
 * configuration file or another node's file is valid by itself, so only this comparison catches such a mistake.
 */
function findDowngrades(running: NodeConfig, wanted: NodeConfig): string[] {
  const [before, after] = [running.tls.ports, wanted.tls.ports];
  const addresses = [
    running.listenManage,
    running.listenCluster,
    parseAddress(running.advertiseCluster ?? ''),
  ];
  const hosts = addresses.flatMap((address) => address?.host ?? []);
  const lostHost = hosts.find(
    (host) => hasCertificateFor(host, before.manage) && !hasCertificateFor(host, after.manage),
  );
  const downgrades = {
    [`change the id to ${wanted.id}`]: wanted.id !== running.id && running.start.type !== 'invited',
    'remove the manage token': running.manageTokens.length > 0 && wanted.manageTokens.length === 0,
    'remove or weaken the cluster token':
      hasSafeClusterToken(running.clusterTokens, running) &&
      !hasSafeClusterToken(wanted.clusterTokens, running),
    'remove the Neutron secret': hasNeutronSecret(running) && !hasNeutronSecret(wanted),
    'remove tls_ca': running.tls.ca !== null && wanted.tls.ca === null,
    'turn TLS off': PORT_NAMES.some((name) => before[name].mode !== 'off' && after[name].mode === 'off'),
    [`leave the manage port without a certificate for ${lostHost}`]: lostHost !== undefined,
  };
  const found = Object.keys(downgrades).filter((text) => downgrades[text]);
  return found.length === 0
    ? []
    : [
        `The new settings would ${found.join(', and ')}; such a change cannot be reloaded, so restart the node to apply it`,
      ];
}

function hasNeutronSecret({ neutronSecrets = [] }: Pick<TrustSettings, 'neutronSecrets'>): boolean {
  return neutronSecrets.length > 0;
}

/**
 * Whether there is a cluster token, and all tokens are strong if they are the only protection of links between
 * machines.
 */
function hasSafeClusterToken(
  clusterTokens: readonly string[],
  { listenCluster, insecure, tls }: NodeConfig,
): boolean {
  const allowsWeakToken = isLoopback(listenCluster) || insecure || tls.ports.cluster.certificate !== null;
  return clusterTokens.length > 0 && (allowsWeakToken || clusterTokens.every(isStrongToken));
}

/**
 * Returns all faults of the wanted certificates, and those that the running ones do not have. Only such added faults
 * prevent a reload.
 */
async function compareTlsFaults(running: TlsConfig, wanted: TlsConfig) {
  const all = await findTlsFaults(wanted, running);
  const runningFaults = all.length === 0 ? [] : await findTlsFaults(running);
  const added = all.filter(
    ({ port, kind }) => !runningFaults.some((fault) => fault.port === port && fault.kind === kind),
  );
  return { all, added };
}

/**
 * Plans a partial reload after an error: keeps the running certificates, and applies the new tokens and authorities
 * that work with them. Never leaves a port without a token.
 */
async function applyTrust(
  running: NodeConfig,
  trust: TrustSettings,
  reason: string,
): Promise<Pick<ReloadPlan, 'config' | 'error'>> {
  const tls = { ...running.tls, ca: trust.ca };
  const isUsable = {
    cluster_token: hasSafeClusterToken(trust.clusterTokens, running),
    manage_token: trust.manageTokens.length > 0,
    neutron_secret: hasNeutronSecret(trust),
    tls_ca: trust.ca !== null && (await compareTlsFaults(running.tls, tls)).added.length === 0,
  };
  const config = {
    ...running,
    clusterTokens: (isUsable.cluster_token ? trust : running).clusterTokens,
    manageTokens: (isUsable.manage_token ? trust : running).manageTokens,
    neutronSecrets: (isUsable.neutron_secret ? trust : running).neutronSecrets,
    tls: isUsable.tls_ca ? tls : running.tls,
  };
  const applied = Object.entries(isUsable).flatMap(([name, isApplied]) => (isApplied ? name : []));
  const exception =
    applied.length === 0
      ? ''
      : `, except for these settings, whose new values were applied: ${applied.join(', ')}`;
  return {
    config,
    error: `${reason} The node keeps its previous certificates, authorities and tokens${exception}.`,
  };
}
