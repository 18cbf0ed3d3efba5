import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { GatewayDetails, GatewayStatus } from '@metad/metad-api/client';
import { Random } from '@metad/raft-core/simulation';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { whyNoHypervisor } from '../../harness/hypervisor.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { isLong, SEED } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';
import { type Gateway, type Guest, TwoHypervisorSite } from './site.ts';

// Seeded faults hit real nodes and real gateways. After each one, metadctl must come to tell what the guests get: a gateway
// whose guests get no answer has a warning or is off, and the guests of all others have their own newest values.

const ROUNDS = isLong ? 2 : 1;
/** The manual promises each warning within a minute. */
const SETTLE_MS = 60_000;
/** The pause between two looks leaves processor time for the nodes. */
const PAUSE_MS = 400;
/** The warnings that the steps can cause. Others, such as of a connection to a starting node, may come and go. */
const WARNINGS = { silent: /is silent/, key: /revoked/, duplicate: /two hypervisors/ };

const cluster = useCluster();
const site = new TwoHypervisorSite(cluster);

type Step = readonly [name: string, take: () => Promise<unknown>];

/** Each story leaves the site as healthy as it has found it. Only the long test has time for two silences, or a duplicate. */
function storiesOf(random: Random): Step[][] {
  const [one, other] = random.shuffled(site.gateways) as [Gateway, Gateway];
  const [written, undone, restored] = random.shuffled([...site.values.keys()]) as [string, string, string];
  const [killed, replaced] = [random.below(3), random.below(3)];
  const copy = copyStory(random.pick([...one.guests]) as Guest, other);
  let undo: () => Promise<void>;
  const outage = (gateway: Gateway, signal: 'TERM' | 'KILL'): Step[] => [
    [`stop ${gateway.name} with ${signal}`, () => site.stop(gateway, signal)],
    [`start ${gateway.name}`, () => site.start(gateway)],
  ];
  const rotation = (gateway: Gateway): Step[] => [
    [`revoke the key of ${gateway.name}`, () => site.revokeKey(gateway)],
    [`install the new key of ${gateway.name}`, () => site.installKey(gateway)],
  ];
  const marks = (gateway: Gateway): Step[] =>
    (['off', 'on'] as const).map((word) => [
      `mark ${gateway.name} as ${word}`,
      () => site.mark(gateway, word),
    ]);
  const always: Step[][] = [
    outage(one, random.chance(0.5) ? 'TERM' : 'KILL'),
    marks(one),
    rotation(random.chance(0.5) ? one : other),
    [
      ['kill a node', () => site.killNode(killed)],
      ['start that node', () => site.startNodes()],
    ],
    [['restart all nodes', () => site.restartAllNodes()]],
    [['replace a member', () => site.replaceMember(replaced)]],
    [[`write to ${written}`, () => site.write(written)]],
    [
      [`write to ${undone}`, async () => (undo = await site.write(undone))],
      ['undo that write', () => undo()],
    ],
  ];
  const long: Step[][] = [
    outage(other, 'KILL'),
    marks(other),
    [['restore a backup', () => site.restore(restored)]],
    copy,
  ];
  return isLong ? [...always, ...long] : always;
}

function copyStory(guest: Guest, to: Gateway): Step[] {
  return [
    [`copy ${guest.host} to ${to.name}`, () => site.boot(to, guest)],
    ['destroy the copy', () => site.destroy(to, guest)],
  ];
}

function planOf(random: Random): Step[] {
  const rounds = Array.from({ length: ROUNDS }, () => interleave(storiesOf(random), random));
  const [one, other] = site.gateways as [Gateway, Gateway];
  // A copy is a duplicate only while both gateways serve, which is rare within a round.
  return [...rounds.flat(), ...(isLong ? copyStory([...one.guests][0] as Guest, other) : [])];
}

/** Mixes the stories, and keeps the order within each. */
function interleave(stories: readonly Step[][], random: Random): Step[] {
  const turns = random.shuffled(stories.flatMap((story) => story.map(() => story)));
  return turns.map((story) => story.shift() as Step);
}

const serves = ({ isRunning, hasValidKey }: Gateway): boolean => isRunning && hasValidKey;
const hostsOf = ({ guests }: Gateway): string[] => [...guests].map(({ host }) => host).sort();

/** What one node says of one gateway. */
interface Verdict {
  /** From `gateway list`. */
  readonly state: string;
  readonly isMarkedOff: boolean;
  /** From `check health`. */
  readonly warnings: readonly string[];
  /** From `gateway show`, if it is up. */
  readonly served: readonly (string | null)[];
}

function dueVerdict(gateway: Gateway): Verdict {
  const { isRunning, hasValidKey, isMarkedOff } = gateway;
  const unserved = { isMarkedOff, served: [] };
  if (!isRunning && isMarkedOff) return { ...unserved, state: 'off', warnings: [] };
  if (!isRunning) return { ...unserved, state: 'silent', warnings: ['silent'] };
  if (!hasValidKey) return { ...unserved, state: 'refused', warnings: ['key'] };
  const hosts = site.gateways.filter(serves).flatMap(hostsOf);
  const warnings = new Set(hosts).size < hosts.length ? ['duplicate'] : [];
  return { state: 'up', isMarkedOff, warnings, served: hostsOf(gateway) };
}

/** Returns the answer of each guest, by host. It is empty if the guest gets none. */
async function askGuests(gateway: Gateway): Promise<Record<string, string>> {
  const ask = (host: string) => gateway.hypervisor.run(`ask ${host} --max-time 1 || true`);
  return Object.fromEntries(await Promise.all(hostsOf(gateway).map(async (host) => [host, await ask(host)])));
}

function dueAnswers(gateway: Gateway): Record<string, string | undefined> {
  return Object.fromEntries(
    hostsOf(gateway).map((host) => [host, serves(gateway) ? site.values.get(host) : '']),
  );
}

async function askNode(id: number): Promise<Record<string, Verdict>> {
  const read = async (...args: string[]) =>
    JSON.parse(await metadctlOk(...args, '-o', 'json', ...cluster.endpoints(id)));
  // Other tests of health fail while a node is down.
  const { output } = await metadctl('check', 'health', ...cluster.endpoints(id));
  const faults = output.match(/(?<=^WARNING +gateways: ).*/gm) ?? [];
  const isOk = /^ok +gateways: /m.test(output);
  if (isOk === faults.length > 0) throw new Error(`node ${id}: ${output}`);
  const listed: { status: GatewayStatus }[] = await read('gateway', 'list');
  const verdicts: Record<string, Verdict> = {};
  for (const { name, state, markedOff } of listed.map(({ status }) => status)) {
    const { nics }: Pick<GatewayDetails, 'nics'> =
      state === 'up' ? await read('gateway', 'show', name) : { nics: [] };
    const served = nics.flatMap((nic) => (nic.state === 'served' ? [nic.host] : [])).sort();
    const warnings = faults
      .filter((fault) => fault.startsWith(`the gateway ${name} `))
      .map((fault) => Object.entries(WARNINGS).find(([, text]) => text.test(fault))?.[0] ?? fault);
    verdicts[name] = { state, isMarkedOff: markedOff !== null, warnings, served };
  }
  return verdicts;
}

/** By gateway: the warnings that were shown when the last step had settled. */
const shown = new Map<string, readonly string[]>();

/**
 * Asks the guests and each node once. Returns what they say, and what is due. Throws for what must never happen.
 * Unless `isStrict`, a warning may outlast its cause, and a node that has just started may leave a silence to the others.
 */
async function look(isStrict: boolean) {
  const answers = await Promise.all(site.gateways.map(askGuests));
  for (const [host, answer] of answers.flatMap(Object.entries))
    expect(answer, 'the value of another host').toMatch(new RegExp(`^(${host}:\\d+)?$`));
  const got: Record<string, unknown> = { answers };
  const due: Record<string, unknown> = { answers: site.gateways.map(dueAnswers) };
  const nodes = new Map<number, Record<string, Verdict>>();
  try {
    for (const id of cluster.runningIds) nodes.set(id, await askNode(id));
    // A restart of all nodes would lose what a voter has not yet stored.
    got.notes = site.storedNotes(await cluster.leader());
  } catch (error) {
    got.error = error;
  }
  due.notes = site.gateways
    .flatMap(({ name, isMarkedOff }) => [`heard/${name}`, ...(isMarkedOff ? [`off/${name}`] : [])])
    .sort();
  for (const gateway of site.gateways) {
    const { name } = gateway;
    const wanted = dueVerdict(gateway);
    const isJudged = [...nodes.values()].some((verdicts) => verdicts[name]?.state === 'silent');
    for (const [id, { [name]: verdict }] of nodes) {
      const undue =
        verdict?.warnings.filter((one) => one in WARNINGS && !wanted.warnings.includes(one)) ?? [];
      const unfounded = undue.filter((one) => !shown.get(name)?.includes(one));
      expect(unfounded, `false warnings of node ${id} about ${name}`).toEqual([]);
      if (!isStrict && isJudged && verdict?.state === 'unknown') continue;
      const warnings = verdict?.warnings.filter((one) => isStrict || !undue.includes(one));
      got[`${name} at node ${id}`] = { ...verdict, warnings };
      due[`${name} at node ${id}`] = wanted;
    }
  }
  return { got, due, nodes: [...nodes.values()] };
}

async function settle(isStrict: boolean): Promise<void> {
  const deadline = performance.now() + SETTLE_MS;
  let seen = await look(isStrict);
  while (!isDeepStrictEqual(seen.got, seen.due) && performance.now() < deadline) {
    await sleep(PAUSE_MS);
    seen = await look(isStrict);
  }
  expect(seen.got).toEqual(seen.due);
  for (const { name } of site.gateways)
    shown.set(
      name,
      seen.nodes.flatMap((verdicts) => verdicts[name]?.warnings ?? []),
    );
}

describe('health', skipFor(whyNoHypervisor()), () => {
  beforeAll(() => site.open(ROUNDS), GO_LIMIT_MS);
  afterAll(() => site.close());

  test(`tells what guests get, with the seed ${SEED}`, { timeout: ROUNDS * 600_000 }, async () => {
    const began = performance.now();
    await settle(true);
    for (const [name, take] of planOf(new Random(SEED))) {
      // The reporter prints this only after a failure.
      console.log(`${Math.round((performance.now() - began) / 1000)} s: ${name}`);
      await take();
      await settle(false);
    }
    await settle(true);
  });
});
