import { setTimeout } from 'node:timers/promises';
import { duration, formatMs } from '@metad/cluster-api/internal';
import type { AppliedState, RolloutHost } from '@metad/metad-api/client';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { ago, plural, printable } from '../../../operator-shared/src/text.ts';
import { parseVersion } from '../data/history.ts';
import { CommandError, usageError } from '../framework/command-error.ts';
import { flagParser, timeoutOption } from '../framework/flag-parser.ts';
import { limitUpTo } from '../framework/listing.ts';
import { type ManageSession, manageCommand, withClient } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { hideProgress, showProgress } from '../framework/progress.ts';
import { warnOfUnreachable } from './requests.ts';
import { adviceOn, warningsOn } from './rollout-advice.ts';
import { checkGate, type GateFlags, type GateResult, parseMinimum } from './rollout-gate.ts';

interface RolloutFlags extends GateFlags {
  readonly state?: readonly AppliedState[];
  readonly limit: number;
  readonly path?: string;
}

/** The states that come from a claim. */
const CLAIMED_STATES: readonly AppliedState[] = ['applied', 'failed'];
const STATES: readonly AppliedState[] = [
  ...CLAIMED_STATES,
  'delivered',
  'behind',
  'idle',
  'unknown',
  'absent',
];
const MAX_NAMED_FAILURES = 3;
const LIMITS = { standard: 100, max: 1000 };
const ACTIVE_MS = { min: 1000, max: 365 * 86_400_000 };
/**
 * With `--active`, a poll that reports a complete rollout is repeated if it took longer than this. The delay may have
 * moved the start of the time window.
 */
const MAX_DELAY_MS = 1000;
const MIN_PAUSE_MS = 250;
/** The last poll may outlast the time limit by this much, if a node is slow. */
const LAST_READ_MS = 20_000;

const NOTES = `
A host is delivered if it was sent the changed values, behind if it asks for
them and was not sent them, and idle if it has never asked for them. It is
unknown if its requests may be missing from the request log, because a node has
restarted, has reached a limit of that log, or does not respond. With --active,
it is also unknown if its gateway is down. An absent member of a group is
listed, but not waited for.

With --wait, the exit code is 0 when no host is behind or unknown, and 1 if
some still are after the time limit. It is 1 at once if a later version has
replaced a change before a host was sent it.

With --applied, a host must also say in its requests that it has applied the
version, as metad-agent does. Delivery alone is not enough. With
--wait, the exit code is 1 at once if a host has failed or is locked out.

Idle hosts pass, even if their agent never started. To detect that, use
--min-applied: the exit code is then 1 unless the rollout passes and at least
that many hosts have applied the version. A percentage refers to all hosts that
the version affects, including idle ones, and always requires at least one host.

With -o json, "outcome" is "passed", "failed", "superseded" or "timed out".
Without --wait, it is "pending" instead of "timed out".`;

export function rolloutCommand(): Command {
  return manageCommand(
    'rollout',
    'Show which hosts have been sent the changes of a write, and which have not.',
  )
    .argument('<version>', 'Version number of the write, as shown by metadctl history', parseVersion)
    .option(
      '--wait',
      'Wait until every host that reads the changed values is known to have been sent the change',
    )
    .option(
      '--path <path>',
      'Check that the readers of this path have it at the version or later, instead of checking the changes of the version',
    )
    .option(
      '--applied',
      'Require hosts to confirm that they have applied the change, as metad-agent does. ' +
        'By default, sending the change to a host is enough',
    )
    .addOption(
      new Option(
        '--min_applied <hosts>',
        'Fail unless at least this number or percentage of the affected hosts have applied the change, such as 3 or 90%; implies --applied',
      )
        .argParser(parseMinimum)
        .implies({ applied: true }),
    )
    .addOption(
      new Option(
        '--ignore_failing',
        'Do not fail the rollout because of hosts that were already failing before this write; implies --applied',
      ).implies({ applied: true }),
    )
    .addOption(
      timeoutOption('How long to wait, such as 90s or 10m; implies --wait', 300_000).implies({ wait: true }),
    )
    .option(
      '--active <time>',
      'Ignore inactive hosts: consider only requests that are still open, or were made within this time (such as 10m) before the command started',
      flagParser(duration(ACTIVE_MS)),
    )
    .option(
      '--state <states>',
      'List the hosts in these states, separated by commas: delivered, behind, idle, unknown or absent, and with --applied also applied or failed. ' +
        'Default: behind, unknown and absent, and with --applied also delivered and failed',
      parseStates,
    )
    .option('--limit <number>', 'Maximum number of hosts to list', limitUpTo(LIMITS.max), LIMITS.standard)
    .addHelpText('after', NOTES)
    .action((version: number, flags: RolloutFlags, command: Command) => {
      const claimed = flags.state?.find((state) => CLAIMED_STATES.includes(state));
      if (claimed && !flags.applied) throw usageError(`--state ${claimed} needs --applied`);
      return withClient(command, async (session) => {
        const rollout = await follow(version, flags, session).finally(hideProgress);
        warnOfUnreachable(rollout.silent, session);
        for (const line of warningsOn(rollout, flags)) session.warn(line);
        session.show(rollout, {
          table: () => formatRollout(rollout, flags),
          value: () => rollout.hosts.map(nameOf).join('\n'),
        });
        if (rollout.outcome === 'passed' || !(flags.wait || flags.min_applied)) return;
        if (session.output !== 'table') for (const line of adviceOn(rollout, flags)) session.warn(line);
        throw new CommandError(failureOf(rollout, flags));
      });
    });
}

/** Returns the message for any outcome but `passed`. */
function failureOf(rollout: GateResult, flags: RolloutFlags): string {
  const { outcome, version, counts, supersededBy: later, minApplied = 0 } = rollout;
  const { applied = 0, delivered, behind, idle, unknown } = counts;
  if (outcome === 'failed') return failedHostsOf(rollout);
  const goal = flags.applied ? 'applied' : 'delivered';
  if (outcome === 'superseded')
    return `version ${version} can't be ${goal} any more: version ${later} has replaced it before every host ${flags.applied ? 'had applied' : 'was sent'} it`;
  const unapplied = flags.applied ? `${numberOf(delivered)} only delivered, ` : '';
  const remaining = `${unapplied}${numberOf(behind)} behind and ${numberOf(unknown)} unknown`;
  const waited = flags.wait ? `after ${formatMs(flags.timeout)}` : null;
  if (applied >= minApplied) return `version ${version} is not ${goal} ${waited ?? 'yet'}: ${remaining}`;
  return `version ${version} is applied on ${plural(applied, 'host')} ${waited ?? 'so far'}, but --min-applied needs ${numberOf(minApplied)}: ${numberOf(idle)} idle, ${remaining}`;
}

/** Lists some of the failed hosts. Those that were failing before the version are listed only if there are no others. */
function failedHostsOf({ version, counts: { failed = 0 }, failingBefore = 0, hosts }: GateResult): string {
  const isOld = failed === failingBefore;
  const named = hosts
    .filter(({ state, failingSince }) => state === 'failed' && Boolean(failingSince) === isOld)
    .slice(0, MAX_NAMED_FAILURES)
    .map((one) => printable(`${nameOf(one)} ${causeOf(one)}`));
  const more = (isOld ? failed : failed - failingBefore) - named.length;
  const all = [
    ...named,
    ...(more > 0 ? [`${plural(more, 'host')} not named here (see --state failed)`] : []),
  ];
  return isOld
    ? `version ${version} is not applied on hosts that were failing before it: ${all.join(', and ')}`
    : `version ${version} has failed on ${all.join(', and on ')}`;
}

function causeOf({ claim, reason, lockedOut }: RolloutHost<AppliedState>): string {
  return claim && 'step' in claim && !lockedOut ? `at the step ${claim.step}` : `(${reason})`;
}

function parseStates(text: string): AppliedState[] {
  const states = text.split(',').map((name) => STATES.find((state) => state === name));
  if (states.every((state) => state !== undefined)) return states;
  throw new InvalidArgumentError(`Expected some of ${STATES.join(', ')}, separated by commas.`);
}

/** Reads the rollout. With `--wait`, polls while its outcome is `pending`, until the time is up. */
async function follow(
  version: number,
  flags: RolloutFlags,
  { client, signal }: ManageSession,
): Promise<GateResult> {
  const { state: states, limit, path, active, wait, timeout } = flags;
  const startedAt = performance.now();
  const endsAt = startedAt + (wait ? timeout : 0);
  for (let [begunAt, marginMs] = [startedAt, 0]; ; begunAt = performance.now()) {
    // The window of `--active` grows, so that its start stays fixed. Otherwise a host that the change has crashed would
    // drop out of the window and be considered idle, and the rollout would look complete.
    const activeMs = active && Math.min(active + begunAt - startedAt + marginMs, ACTIVE_MS.max);
    const query = {
      applied: flags.applied === true,
      states,
      limit,
      path,
      signal,
      activeSeconds: activeMs && Math.ceil(activeMs / 1000),
      // Tells the node that each guest sends a request at least this often, so a range is unknown only for this long
      // after a restart. Unlike `activeSeconds`, it must not grow, or the range would stay unknown for the whole wait.
      pauseSeconds: active && Math.ceil(active / 1000),
    };
    // One poll may take as long as the whole wait, so that the command outlasts a lost quorum.
    const timeoutMs = Math.max(endsAt - begunAt, LAST_READ_MS);
    const rollout = checkGate(await client.audience.rollout(version, { ...query, timeoutMs }), flags);
    const now = performance.now();
    // The node measures the window back from the arrival of the request, which an election may have delayed. The window
    // then starts too late, and may miss hosts that are behind. So the poll is repeated with a window that is longer by
    // `marginMs`.
    const wasPollDelayed =
      wait && active !== undefined && rollout.outcome === 'passed' && now - begunAt > marginMs + MAX_DELAY_MS;
    if (wasPollDelayed) {
      marginMs = now - begunAt;
      continue;
    }
    if (rollout.outcome !== 'pending' || !wait) return rollout;
    if (now >= endsAt) return { ...rollout, outcome: 'timed out' };
    showProgress(summaryOf(rollout));
    // A poll of many hosts keeps the node busy. So the pause is at least as long as the poll took.
    await setTimeout(Math.min(Math.max(MIN_PAUSE_MS, now - begunAt), endsAt - now), undefined, { signal });
  }
}

function numberOf(count: number): string {
  return count.toLocaleString('en');
}

function summaryOf({ version, counts, failingBefore }: GateResult): string {
  const before = failingBefore ? ` (${numberOf(failingBefore)} failing before)` : '';
  const parts = STATES.flatMap((state) =>
    counts[state] === undefined
      ? []
      : `${numberOf(counts[state])} ${state}${state === 'failed' ? before : ''}`,
  );
  return `Version ${version}: ${parts.join(', ')}.`;
}

function nameOf({ host, address, range }: RolloutHost<AppliedState>): string {
  return host ?? address ?? range ?? '';
}

function formatRollout(rollout: GateResult, flags: RolloutFlags): string {
  const { hosts, truncated, counts } = rollout;
  const rows = hosts.map((one) => [
    one.state,
    one.host ?? '-',
    one.address ?? one.range ?? '-',
    String(one.node ?? '-'),
    one.path ?? '-',
    String(one.version ?? '-'),
    one.time === null ? '-' : ago(one.time),
    [one.waiting ? 'waiting' : null, one.reason].filter((note) => note !== null).join('; '),
  ]);
  const headings = ['STATE', 'HOST', 'ADDRESS', 'NODE', 'PATH', 'SENT', 'ASKED', 'NOTE'];
  const table = formatTable([headings, ...rows.map((row) => row.map(printable))]).replace(/ +$/gm, '');
  return [
    ...(rows.length > 0 ? [table] : []),
    ...(truncated ? ['  … and more'] : []),
    ...adviceOn(rollout, flags),
    STATES.some((state) => counts[state])
      ? summaryOf(rollout)
      : flags.path === undefined
        ? `Version ${rollout.version} affects no host.`
        : `No host can read ${flags.path}.`,
  ].join('\n');
}
