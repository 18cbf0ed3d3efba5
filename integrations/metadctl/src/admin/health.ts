import { Command } from 'commander';
import { readExposureFindings } from '../../../operator-shared/src/exposures.ts';
import { readGatewayFindings } from '../../../operator-shared/src/gateway-checks.ts';
import { readGuestFaults } from '../../../operator-shared/src/guest-lockouts.ts';
import { type Finding, findingOf, testCluster, warningsOf } from '../../../operator-shared/src/health.ts';
import { findRestoreFindings } from '../../../operator-shared/src/unconfirmed-restore.ts';
import { CommandError } from '../framework/command-error.ts';
import { manageCommand } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { checkCaCommand } from './check-ca.ts';
import { checkDataCommand } from './check-data.ts';
import { readEndpoints } from './read-cluster.ts';

/** The tests are in shared/health.ts, so that the console comes to the same results. */
export function checkCommand(): Command {
  const health = manageCommand(
    'health',
    'Run health checks on the cluster, and suggest a fix for each problem.',
  ).sessionAction(async (session) => {
    const view = await readEndpoints(session);
    const results = [...testCluster(view), findingOf('endpoints', view.split), ...findRestoreFindings(view)];
    const failed = results.filter(({ passed }) => !passed);
    const [gateways, exposures, guestFaults] = await Promise.all([
      readGatewayFindings(session.client.gateways, session),
      readExposureFindings(session.client.exposures, session),
      readGuestFaults(session.client.fleet, session),
    ]);
    const report = [...results, ...gateways, ...exposures, ...warningsOf(view, guestFaults)];
    session.show(report, {
      table: () => formatTable(report.flatMap(rowsOf)),
      value: () => failed.map(({ test }) => test).join('\n'),
    });
    if (failed.length > 0) throw new CommandError(`${failed.length} of ${results.length} tests failed`);
  });
  return new Command('check')
    .description("Check the cluster's health, data consistency, or readiness for a new CA.")
    .addCommand(health)
    .addCommand(checkDataCommand())
    .addCommand(checkCaCommand());
}

function rowsOf({ test, passed, warning, fault, remedy, note }: Finding): string[][] {
  if (passed && !warning) return [['ok', note === undefined ? test : `${test}: ${note}`]];
  return [
    [warning ? 'WARNING' : 'FAILED', `${test}: ${fault}`],
    ['', `To repair it, ${remedy}.`],
  ];
}
