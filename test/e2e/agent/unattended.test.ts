import { rmSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import { missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { isLong, SEED } from '../../runner/effort.ts';
import { LINUX_ONLY, skipFor } from '../../runner/skips.ts';
import { type Fault, Operator, type Step } from './unattended/operator.ts';
import { BRANCHES, MACHINES_WITH_HOST, Tenant, WRITES } from './unattended/tenant.ts';

// Two operators change their tenants at once, and put each version through `rollout --applied`. Meanwhile agents get
// signals, their commands hang, and nodes restart. `Operator` has the checks.

const NODES = [1, 2, 3];
const ROUNDS = isLong ? 100 : 14;
const ROUNDS_PER_RESTART = 6;
const ROUNDS_AFTER_RESTORE = 20;

/** Half of the writes change data or mend a host, so that most machines are served most of the time. */
const WRITE_DECK = [...WRITES, 'put', 'put', 'put', 'register'] as const;
const FAULT_DECK: readonly Fault[] = [
  { type: 'none' },
  { type: 'SIGHUP' },
  ...(['SIGTERM', 'SIGKILL'] as const).flatMap((signal) => [
    { type: 'stopped', signal } as const,
    { type: 'restart', signal } as const,
  ]),
  ...(['check', 'reload'] as const).flatMap((command) =>
    ([null, 'SIGTERM', 'SIGKILL'] as const).map((signal) => ({ type: 'hang', command, signal }) as const),
  ),
];

const cluster = useCluster();

let decksDealt = 0;

/** Returns a function that deals a shuffled deck. No item comes again before all have, so a short run has each. */
async function dealer<T>(deck: readonly T[]): Promise<() => T> {
  const shuffled = fc.shuffledSubarray([...deck], { minLength: deck.length });
  const items = (
    await fc.sample(shuffled, { numRuns: ROUNDS, seed: (SEED % 2 ** 24) * 64 + decksDealt++ })
  ).flat();
  return () => items.shift() as T;
}

interface Team {
  readonly tenant: Tenant;
  readonly operator: Operator;
  nextStep(): Step;
}

async function createTeam(name: string, subnet: number): Promise<Team> {
  const tenant = new Tenant(cluster, name, subnet);
  const [write, fault, branch] = [
    await dealer(WRITE_DECK),
    await dealer(FAULT_DECK),
    await dealer([...BRANCHES, 'role'] as const),
  ];
  const [machine, back] = [await dealer([...Array(MACHINES_WITH_HOST).keys()]), await dealer([0, 0, 1, 2])];
  const nextStep = () => ({
    write: write(),
    machine: machine(),
    branch: branch(),
    back: back(),
    fault: fault(),
  });
  return { tenant, operator: new Operator(cluster, tenant), nextStep };
}

async function startTeam({ tenant, operator }: Team): Promise<void> {
  await tenant.setUp();
  for (const machine of tenant.machines) {
    await machine.connect(NODES.map((id) => cluster.node(id).ports.metadata));
    await machine.start();
  }
  await operator.checkFiles();
}

async function restart(id: number, signal: NodeJS.Signals): Promise<void> {
  await cluster.process(id).end(signal);
  await cluster.start(id);
}

/** Replaces the cluster by one node with the backup. Machines that the backup locks out must keep their newer files. */
async function restore(backup: string, teams: readonly Team[]): Promise<void> {
  await cluster.kill9(...NODES);
  for (const id of NODES) rmSync(cluster.node(id).dataDir, { recursive: true });
  await cluster.start(1, '--trust_backup', '--restore', backup);
  for (const { tenant, operator } of teams) {
    tenant.ask([1]);
    tenant.versions = [];
    await tenant.look(await cluster.version(1));
    await operator.checkFiles();
  }
}

test(`files and the gate agree with plain reads through ${ROUNDS} rounds (seed ${SEED})`, {
  ...LINUX_ONLY,
  ...skipFor(missingGo),
  timeout: 900_000,
}, async () => {
  await cluster.form(NODES.length);
  const teams = [await createTeam('red', 1), await createTeam('blue', 2)];
  const [nextNode, nextSignal] = [await dealer(NODES), await dealer(['SIGTERM', 'SIGKILL'] as const)];
  const machines = teams.flatMap(({ tenant }) => tenant.machines);
  const story: string[] = [];
  onTestFinished(async () => void (await Promise.all(machines.map((machine) => machine.close()))));
  onTestFailed(() => {
    for (const { name, log } of machines) console.error(`---- ${name} ----\n${log.slice(-3000)}`);
    console.error(story.join('\n'));
  });
  await Promise.all(teams.map(startTeam));

  const backup = join(cluster.scratch('backup'), 'metad.backup');
  for (let round = 0; round < ROUNDS; round += 1) {
    if (isLong && round === ROUNDS / 2) await metadctlOk('backup', backup, ...cluster.endpoints(1));
    if (isLong && round === ROUNDS - ROUNDS_AFTER_RESTORE) await restore(backup, teams);
    const nodes = cluster.runningIds;
    const restarted =
      round % ROUNDS_PER_RESTART === ROUNDS_PER_RESTART - 1 && nodes.length > 1 ? nextNode() : null;
    const others = nodes.filter((id) => id !== restarted);
    story.push(`round ${round}: the operators ask nodes ${others}`);
    const steps = teams.map(({ tenant, operator, nextStep }, index) => {
      const step = nextStep();
      story.push(`  ${tenant.name} after version ${tenant.versions.at(-1)}: ${JSON.stringify(step)}`);
      tenant.ask(index === 0 ? others : others.toReversed());
      return operator.take(step, restarted !== null);
    });
    await Promise.all([...steps, restarted && restart(restarted, nextSignal())]);
  }
  const checked = teams.flatMap(({ operator }) => [...operator.outcomes]);
  expect(checked).toEqual(expect.arrayContaining(['passed', 'failed', 'held back']));
});
