import { isDeepStrictEqual } from 'node:util';
import type { AppliedState, RolloutHost } from '@metad/metad-api/client';
import { expect } from 'vitest';
import type { Cluster } from '../../../harness/cluster.ts';
import { metadctl } from '../../../harness/metadctl.ts';
import { waitUntil } from '../../../harness/wait-until.ts';
import { type Command, type Machine, NEVER_HANGING } from './machine.ts';
import type { Tenant, View, Write } from './tenant.ts';

/** What happens to the agent of one machine around a write. */
export type Fault =
  | { readonly type: 'none' | 'SIGHUP' }
  /** `stopped`: it does not run during the write. `restart`: it gets the signal just after the write. */
  | { readonly type: 'stopped' | 'restart'; readonly signal: 'SIGTERM' | 'SIGKILL' }
  /** The signal comes while the command hangs. */
  | { readonly type: 'hang'; readonly command: Command; readonly signal: 'SIGTERM' | 'SIGKILL' | null };

export interface Step extends Write {
  readonly fault: Fault;
}

/** One version, with the views before and after it. */
interface Change {
  readonly version: number;
  readonly before: ReadonlyMap<Machine, View>;
  readonly after: ReadonlyMap<Machine, View>;
}

/** What the gate must say of one version. It names machines and ranges, and all others must pass. */
interface Prediction {
  readonly failing: string[];
  /** These keep the version from passing, but don't fail it. */
  readonly holding: string[];
  /** The test can't tell whether a node has lost requests of these. */
  readonly doubtful: string[];
}

const POLL = { timeout: 60_000, interval: 25 };

/** Changes one tenant step by step, as a pipeline would. After each step it checks the gate and all files. */
export class Operator {
  /** The outcomes of the gate that were checked. */
  readonly outcomes = new Set<'passed' | 'failed' | 'held back'>();
  /** Whether a node restarts during this step, and whether one has done so in an earlier step. */
  #isRestarting = false;
  #hasRestarted = false;
  /** The ids of the hosts that were there before such an earlier restart. */
  readonly #olderThanRestart = new Set<string>();
  readonly #cluster: Cluster;
  readonly #tenant: Tenant;
  /** For each machine, the contents that its files have been allowed to get in this step. */
  readonly #allowed = new Map<Machine, Set<string>>();

  constructor(cluster: Cluster, tenant: Tenant) {
    this.#cluster = cluster;
    this.#tenant = tenant;
  }

  /** `isRestarting`: a node restarts meanwhile, and is back before the next step. */
  async take(step: Step, isRestarting: boolean): Promise<void> {
    const hosts = [...this.#tenant.views.values()].flatMap((view) => view.hosts);
    this.#isRestarting = isRestarting;
    await this.#take(step);
    this.#hasRestarted ||= isRestarting;
    if (isRestarting) for (const { id } of hosts) this.#olderThanRestart.add(id);
  }

  async #take(step: Step): Promise<void> {
    const { fault } = step;
    const machine = this.#tenant.machines[step.machine] as Machine;
    if (fault.type === 'stopped') await machine.stop(fault.signal);
    if (fault.type === 'hang') for (const one of this.#tenant.machines) one.hang(fault.command);
    const [change, added] = await Promise.all([
      this.#write(step),
      fault.type === 'SIGHUP' ? machine.addResource() : null,
      fault.type === 'restart' && machine.stop(fault.signal),
    ]);
    if (fault.type === 'stopped' && change && changedFiles(change, machine).length > 0)
      await this.#expectHeldBack(change);
    if (fault.type === 'stopped' || fault.type === 'restart') await machine.start();
    const other = fault.type === 'hang' ? await this.#whileHanging(step, fault, change) : null;
    for (const one of [change, other]) if (one !== null) await this.#checkGate(one);
    await this.checkFiles();
    if (added !== null && !this.#tenant.viewOf(machine).isLockedOut)
      await expect.poll(() => machine.read(added), POLL).toBe(machine.files.role);
  }

  /** Waits until each agent has dealt with the last version. No file may have had a wrong content on the way. */
  async checkFiles(): Promise<void> {
    this.#allowPresentFiles();
    for (const machine of this.#tenant.machines) {
      const { expected, isLockedOut, since } = this.#tenant.viewOf(machine);
      const state = () => {
        const hasClaimed = machine.hasClaimed(isLockedOut ? 'failed' : 'applied', since);
        return { hasClaimed, files: machine.files, loaded: machine.loaded };
      };
      await expect
        .poll(state, { ...POLL, message: machine.name })
        .toEqual({ hasClaimed: true, files: expected, loaded: expected });
      const wrong = machine.takeChecked().filter((line) => !this.#allowed.get(machine)?.has(line));
      expect(wrong, machine.name).toEqual([]);
    }
    this.#allowed.clear();
    this.#allowPresentFiles();
  }

  #allowPresentFiles(): void {
    for (const [machine, { expected }] of this.#tenant.views) {
      const lines = Object.entries(expected).map(([name, content]) => `${name} ${content}`);
      this.#allowed.set(machine, new Set([...(this.#allowed.get(machine) ?? []), ...lines]));
    }
  }

  async #write(write: Write): Promise<Change | null> {
    const before = this.#tenant.views;
    const version = await this.#tenant.write(write);
    if (version === null) return null;
    await this.#tenant.look(version);
    this.#allowPresentFiles();
    return { version, before, after: this.#tenant.views };
  }

  /** Keeps a command hanging on one machine, if the change runs any. Returns a change that was made meanwhile. */
  async #whileHanging(
    step: Step,
    { signal }: Extract<Fault, { type: 'hang' }>,
    change: Change | null,
  ): Promise<Change | null> {
    const { machines } = this.#tenant;
    const hanging = machines.filter(
      (one) => change && changedFiles(change, one).some((name) => name !== NEVER_HANGING),
    );
    const machine = hanging[step.machine % hanging.length];
    for (const one of machines) if (one !== machine) await one.resume();
    if (machine === undefined || change === null) return null;
    await machine.untilHanging();
    await this.#expectHeldBack(change);
    // A hanging command delays no file that has another reload.
    const isTried = step.write === 'put';
    const other = isTried ? await this.#write({ ...step, branch: NEVER_HANGING }) : null;
    const { expected } = this.#tenant.viewOf(machine);
    if (isTried) await expect.poll(() => machine.loaded[NEVER_HANGING], POLL).toBe(expected[NEVER_HANGING]);
    await Promise.all([signal && machine.stop(signal), machine.resume()]);
    if (signal !== null) await machine.start();
    return other;
  }

  async #expectHeldBack(change: Change): Promise<void> {
    const { complete, counts } = await this.#look(change);
    const passes = complete && Number(counts.applied) >= minimumOf(change);
    expect(passes, `the gate of version ${change.version}, which a machine lacks`).toBe(false);
    this.outcomes.add('held back');
  }

  /** The gate must pass if, and only if, each machine that the version concerns has the files of the version. */
  async #checkGate(change: Change): Promise<void> {
    const { failing, holding, doubtful } = this.#predict(change);
    const blocking = [...new Set([...failing, ...holding])].sort();
    if (blocking.length + doubtful.length === 0) {
      const ran = await this.#rollout(change);
      this.#expectApplied(change);
      expect(ran).toMatchObject({ code: 0, output: expect.stringMatching(/"outcome": ?"passed"/) });
      this.outcomes.add('passed');
      return;
    }
    await waitUntil(async () => {
      const { hosts, counts } = await this.#look(change);
      const namesOf = (some: typeof hosts) => [...new Set(some.map((host) => this.#nameOf(host)))].sort();
      const found = {
        failing: namesOf(hosts.filter(({ state }) => state === 'failed')),
        blocking: namesOf(hosts).filter((name) => blocking.includes(name) || !doubtful.includes(name)),
      };
      expect(found, JSON.stringify(hosts)).toEqual({ failing, blocking });
      return Number(counts.applied) >= minimumOf(change);
    }, `version ${change.version} to be held back only by [${blocking}]`);
    // The guest of an unknown range may be missing from the result.
    const isRangeUnknown = [...holding, ...doubtful].includes(this.#tenant.range);
    this.#expectApplied(change, isRangeUnknown ? this.#tenant.machines.at(-1) : undefined);
    if (failing.length === 0) return;
    expect(await this.#rollout(change)).toMatchObject({
      code: 1,
      output: expect.stringMatching(/"outcome": ?"failed"/),
    });
    this.outcomes.add('failed');
  }

  #predict(change: Change): Prediction {
    const prediction: Prediction = { failing: [], holding: [], doubtful: [] };
    const mayLackRequests = this.#hasRestarted || this.#isRestarting;
    for (const [machine, after] of change.after) {
      const before = change.before.get(machine) as View;
      const differs = (part: (view: View) => unknown) => !isDeepStrictEqual(part(before), part(after));
      const isRenderedAnew = differs((view) => view.rendered);
      // A locked-out machine fails each version that changes its access or its answers, even if its files are right.
      const hasOtherAccess = !before.isLockedOut || differs((view) => view.owner);
      if (after.isLockedOut && (hasOtherAccess || (after.isListed && isRenderedAnew)))
        prediction.failing.push(machine.name);
      // A host without an address stays behind with what it had asked for. A restart hides what that was.
      const host = after.withoutAddress;
      if (host !== null && before.owner === undefined) {
        const mayBeUnknown = mayLackRequests && differs((view) => view.withoutAddress?.allowed);
        if (differs((view) => view.withoutAddress?.asked)) prediction.holding.push(machine.name);
        else if (mayBeUnknown)
          prediction[this.#olderThanRestart.has(host.id) ? 'holding' : 'doubtful'].push(machine.name);
      }
      // After a restart, nobody knows which guests a range has.
      if (machine === this.#tenant.machines.at(-1) && isRenderedAnew && mayLackRequests)
        prediction[this.#hasRestarted ? 'holding' : 'doubtful'].push(this.#tenant.range);
    }
    return prediction;
  }

  /** Once the gate lets a machine pass, the files that the version changes must be in place and reloaded. */
  #expectApplied(change: Change, except?: Machine): void {
    for (const [machine, { expected }] of change.after)
      for (const name of machine === except ? [] : changedFiles(change, machine))
        expect([machine.files[name], machine.loaded[name]], `${name} of ${machine.name} at the gate`).toEqual(
          [expected[name], expected[name]],
        );
  }

  #look({ version }: Change) {
    return this.#tenant.client.audience.rollout(version, { applied: true });
  }

  #rollout(change: Change) {
    const minimum = minimumOf(change);
    const flags = ['--applied', '--timeout', '1m', '-o', 'json'];
    if (minimum > 0) flags.push('--min-applied', `${minimum}`);
    const endpoints = this.#cluster.endpoints(this.#tenant.nodes[0] ?? 1);
    return metadctl('rollout', `${change.version}`, ...flags, ...endpoints);
  }

  #nameOf({ host, address, range }: RolloutHost<AppliedState>): string {
    const machine = this.#tenant.machines.find(
      (one) => one.address === address || host?.startsWith(`${one.name}-`),
    );
    return machine?.name ?? host ?? address ?? range ?? '';
  }
}

/** The files of a machine that its agent must replace for a version. */
function changedFiles({ before, after }: Change, machine: Machine): string[] {
  const [old, next] = [before, after].map((views) => views.get(machine)?.expected ?? {});
  return machine.resources.map(({ name }) => name).filter((name) => old?.[name] !== next?.[name]);
}

/**
 * The `--min-applied` of a version. A host that has just got its address is idle until it asks, and idle hosts pass. So
 * only such a version needs the flag.
 */
function minimumOf({ before, after }: Change): number {
  const isNew = ([machine, { owner, isLockedOut, expected }]: [Machine, View]) =>
    !isLockedOut &&
    owner !== before.get(machine)?.owner &&
    !isDeepStrictEqual(expected, before.get(machine)?.expected);
  return [...after].filter(isNew).length;
}
