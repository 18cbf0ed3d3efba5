import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong, seeds } from '../../../../../../test/runner/effort.ts';
import type { ChangePage } from '../../../../src/client/documents.ts';
import { ManagePort } from '../../../support/manage-port.ts';
import { settle } from '../../../support/test-node.ts';

// Random writes, while three followers poll at their own pace. The model is a copy of the data at each version.

const PATHS = ['/blue/a', '/blue/b', '/red-2/a', '/red/a', '/red/b'];
const STEP = fc.record({
  action: fc.constantFrom(
    ...(['put', 'put', 'put', 'put', 'delete', 'undo', 'erase', 'host'] as const),
    ...(['holdBack', 'publish', 'snapshot', 'timeOut'] as const),
  ),
  paths: fc.subarray(PATHS, { minLength: 1 }),
  number: fc.integer({ min: 1, max: 4 }),
  polling: fc.subarray([0, 1, 2], { maxLength: 1 }),
});

class Model {
  readonly admin = ManagePort.open();
  readonly states = new Map<number, Record<string, string | null>>();
  /** The version of the last erase of each path. */
  readonly erasedAt = new Map<string, number>();

  constructor() {
    this.note();
  }

  note(): void {
    this.admin.node.replica.state.read((view) => {
      const values = PATHS.map((path) => [path, view.value('data', path) ?? null]);
      this.states.set(view.version(), Object.fromEntries(values));
    });
  }

  changesOf(version: number, prefix: string) {
    const [before = {}, after = {}] = [this.states.get(version - 1), this.states.get(version)];
    return PATHS.filter((path) => path.startsWith(prefix))
      .map((path) => ({ kind: 'data', path, before: before[path] ?? null, after: after[path] ?? null }))
      .filter((change) => change.before !== change.after);
  }

  versionsAfter(from: number, prefix: string): number[] {
    return [...this.states.keys()].filter((one) => one > from && this.changesOf(one, prefix).length > 0);
  }

  check(page: ChangePage, from: number, prefix: string): void {
    const expected = this.versionsAfter(from, prefix).filter((version) => version <= page.next);
    expect(page.changes.map(({ version }) => version)).toEqual(expected);
    for (const { version, changed, erased = [] } of page.changes) {
      const [sent, real] = [[...changed, ...erased], this.changesOf(version, prefix)];
      expect(sent).toHaveLength(real.length);
      for (const change of real) {
        const one = sent.find(({ path }) => path === change.path) ?? { path: 'missing' };
        if ((this.erasedAt.get(change.path) ?? 0) > version) expect(change).toMatchObject(one);
        else expect(one).toEqual(change);
      }
    }
  }
}

test.for(seeds(isLong ? 60 : 5))(
  'each follower gets its changes once, in order and at once (seed %i)',
  async (seed) => {
    const model = new Model();
    const { admin } = model;
    const { replica, clock } = admin.node;
    const followers = [
      { port: admin, query: 'tree=data', prefix: '/' },
      { port: admin, query: 'path=/blue', prefix: '/blue/' },
      { port: await admin.withScopes({ read: ['/red'] }), query: 'partial=true', prefix: '/red/' },
    ].map((one) => ({ ...one, from: 0, isWaiting: false, pages: [] as ChangePage[] }));
    let isHeldBack = false;
    for (const { action, paths, number, polling } of await fc.sample(STEP, { seed, numRuns: 150 })) {
      const [path = ''] = paths;
      const puts = paths.map((one) => ({ put: `/v1/data${one}`, value: String(number) }));
      await {
        put: () => admin.must('POST /v1/batch', { do: puts }),
        delete: () => admin.must(`DELETE /v1/data${path.slice(0, -2)}`),
        undo: () => admin.ask('POST /v1/undo', { version: replica.version() + 1 - number, overwrite: true }),
        erase: async () => model.erasedAt.set(path, (await admin.must('POST /v1/erase', { path })).version),
        host: () => admin.must('PUT /v1/hosts/web', { addresses: [`10.0.0.${number}`] }),
        holdBack: () => replica.holdBack(),
        publish: () => replica.publishHeldBack(),
        snapshot: () => replica.installSnapshot(),
        timeOut: () => clock.advance(26_000),
      }[action]();
      model.note();
      isHeldBack = action === 'holdBack' || (isHeldBack && action !== 'publish' && action !== 'snapshot');
      for (const [i, follower] of followers.entries()) {
        const { port, query, prefix, from, pages } = follower;
        if (polling.includes(i) && !follower.isWaiting) {
          follower.isWaiting = true;
          const target = `/v1/changes?${query}&from=${from}&limit=${number ** 2}&wait=true`;
          void port.get<ChangePage>(target).then((page) => pages.push(page));
        }
        await settle();
        await settle();
        const page = pages.pop();
        if (page === undefined) {
          if (follower.isWaiting && !isHeldBack)
            expect(model.versionsAfter(from, prefix), 'not woken').toEqual([]);
          continue;
        }
        model.check(page, from, prefix);
        if (page.changes.length === 0) expect([action, page.next]).toEqual(['timeOut', replica.version()]);
        Object.assign(follower, { from: page.next, isWaiting: false });
      }
    }
    for (const { from } of followers) expect(from).toBeGreaterThan(10);
    clock.advance(26_000);
    await settle();
  },
);
