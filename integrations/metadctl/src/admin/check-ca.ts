import { X509Certificate } from 'node:crypto';
import { reasonOf } from '@metad/cluster-api/internal';
import type { GatewayStatus } from '@metad/metad-api/client';
import type { Command } from 'commander';
import { stateOf } from '../../../operator-shared/src/gateway-checks.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { CommandError, usageError } from '../framework/command-error.ts';
import { manageCommand, withClient } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { certificatesIn } from '../gateways/gateway.ts';

/** The result for one gateway. It is printed as JSON, so the field names are public. */
interface Verdict {
  readonly name: string;
  readonly passed: boolean;
  /** What is wrong, and what to do. A gateway that passes may have a note too, as a warning. */
  readonly note?: string;
}

const EDIT = 'add the CA to "ca" in /etc/metad-gateway/gateway.yaml';

/**
 * `check ca`: a gateway that does not have the new CA keeps its open connections, and fails only at the next restart.
 */
export function checkCaCommand(): Command {
  return manageCommand(
    'ca',
    'Check that all gateways (metadata proxies on hypervisors) trust a new CA. ' +
      'Run this check before you give the nodes certificates from that CA.',
  )
    .argument('<file>', 'PEM file with the certificate of the new CA')
    .action((file: string, _: unknown, command: Command) => {
      const wanted = fingerprintsIn(file);
      return withClient(command, async (session) => {
        const status = await session.client.gateways.status({ signal: session.signal });
        const gateways = status.gateways.filter(({ removed }) => !removed);
        const verdicts = gateways.map((gateway) => ({ name: gateway.name, ...judge(gateway, wanted) }));
        const failed = verdicts.filter(({ passed }) => !passed);
        const rows = verdicts.flatMap(({ name, passed, note }) =>
          note === undefined ? [] : [[passed ? 'WARNING' : 'FAILED', printable(`${name}: ${note}`)]],
        );
        const trusting = [
          'ok',
          `the CA is trusted by ${gateways.length - rows.length} of ${plural(gateways.length, 'gateway')}`,
        ];
        session.show(verdicts, {
          table: () => formatTable(failed.length === 0 ? [...rows, trusting] : rows),
          value: () => failed.map(({ name }) => printable(name)).join('\n'),
        });
        if (failed.length > 0)
          throw new CommandError(
            `${failed.length} of ${plural(gateways.length, 'gateway')} might not trust the CA; do not continue the CA rotation`,
          );
      });
    });
}

function judge(gateway: GatewayStatus, wanted: readonly string[]): Omit<Verdict, 'name'> {
  const { name, state, authorities, problems } = gateway;
  const fail = (note: string) => ({ passed: false, note });
  if (state === 'off') return { passed: true, note: `it is off; ${EDIT} before it starts again` };
  if (state === 'new')
    return {
      passed: true,
      note: 'it was never installed; generate its configuration file again after the CA rotation',
    };
  // A gateway with a refused key can't send a report, so its last one may be old.
  if (state === 'refused')
    return fail(
      'the nodes reject its gateway key, so it cannot report which CAs it trusts; install a new file from metadctl gateway add on its hypervisor',
    );
  if (state !== 'up')
    return fail(
      `it is not reporting (${stateOf(gateway)}), so it is unknown which CAs it trusts; start it, or run metadctl gateway mute ${name}`,
    );
  if (authorities === null) return fail('it has not reported which CAs it trusts; run this check again');
  if (!wanted.every((one) => authorities.includes(one)))
    return fail(`it does not trust the CA; ${EDIT}, and restart metad-gateway`);
  return problems.some(({ kind }) => kind === 'shared')
    ? fail(
        'several hypervisors share its configuration file, so this check could miss a hypervisor whose gateway is stopped; run metadctl gateway add for each hypervisor',
      )
    : { passed: true };
}

/** The SHA-256 of each certificate, as gateways report it. */
function fingerprintsIn(file: string): string[] {
  return certificatesIn(file).map((pem) => {
    try {
      const { ca, fingerprint256 } = new X509Certificate(pem);
      if (!ca) throw new Error('it is not a CA certificate');
      return fingerprint256.replaceAll(':', '').toLowerCase();
    } catch (error) {
      throw usageError(`${file} has an invalid certificate: ${reasonOf(error)}`);
    }
  });
}
