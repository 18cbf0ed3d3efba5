import { type ContentCommand, writeOf } from '@metad/kv-store';
import { isAtOrBelow } from '@metad/kv-store/internal';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { isLong } from '../../../../../../test/runner/effort.ts';
import { findRange } from '../../../../src/vm/ranges/find-range.ts';
import { ObservedNode, sentBy } from '../../../support/observed-nodes.ts';
import { WORLDS, type World } from '../../../support/wait-worlds.ts';

// Readers and rollouts against real reads of the metadata port, in random states.

const RUNS = isLong ? { numRuns: 400 } : { numRuns: 15, seed: 44 };
const PATHS = [
  '',
  '/a',
  '/a/b',
  '/a/b/c',
  '/x',
  '/self',
  '/self/z',
  '/latest',
  '/none',
  '/profiles/p',
  '/profiles/q/b',
];
const KEYS = ['/cloud-init', '/g/m', '/g/n', '/k', '/profile'];

async function nodeWith(commands: readonly ContentCommand[]): Promise<ObservedNode> {
  const node = new ObservedNode();
  await node.write('PUT', '/v1/networks/red', { proxies: ['192.0.2.1'] });
  // Most random clients would see nothing.
  apply(node, {
    type: 'merge',
    tree: 'mapping',
    leaves: [
      ['/10.1.0.1/k', '/a'],
      ['/10.1.0.1/g/m', '/x'],
    ],
  });
  for (const command of commands) apply(node, command);
  return node;
}

/** Each value names its path and its version. So a response shows where it comes from, and each write changes it. */
function apply({ replica }: ObservedNode, command: ContentCommand): number {
  const mark = (path: string) => [path, `${path} ${replica.version()}`] as const;
  const isData = command.type === 'merge' && command.tree === 'data';
  const marked = isData ? { ...command, leaves: command.leaves.map(([path]) => mark(path)) } : command;
  return replica.applyAll([writeOf([marked])]).version;
}

async function answerOf(node: ObservedNode, client: string, path: string): Promise<string> {
  const response = await node.metadata(path, sentBy(client));
  return `${response.status} ${await response.text()}`;
}

function sourcesIn(answer: string, below: string): string[] {
  const paths = [...answer.matchAll(/"(\/[^" ]*) \d+"/g)].map(([, path = '']) => path);
  return paths.filter((path) => isAtOrBelow(path, below || '/'));
}

const historyOf = ({ start, command }: World) =>
  fc.tuple(start, fc.array(command, { minLength: 3, maxLength: 12 })).map((parts) => parts.flat());

describe.for(WORLDS)('$name', (world) => {
  test('the readers of a path are those whose real reads show a value of it', async () => {
    let found = 0;
    const property = fc.property(historyOf(world), async (commands) => {
      const node = await nodeWith(commands);
      const answers = new Map<string, string>();
      for (const client of world.clients)
        for (const path of ['/', ...KEYS.map((key) => `/self${key}`)])
          answers.set(client + path, await answerOf(node, client, path));
      for (const path of PATHS) {
        const readers = (await node.readers(path)).filter(({ value }) => value !== null);
        for (const client of world.clients) {
          const range = node.replica.state.read((view) => {
            const isOwn = view.grants().has(client) || view.registry().binding(client) !== undefined;
            return isOwn ? undefined : findRange(view.registry(), client)?.name;
          });
          const reader = readers.find((one) => one.address === client || one.range === range);
          const shown = sourcesIn(answers.get(`${client}/`) ?? '', path);
          const keys = KEYS.filter(
            (key) => sourcesIn(answers.get(`${client}/self${key}`) ?? '', path).length > 0,
          );
          expect(reader !== undefined, `${client} at ${path}`).toBe(shown.length > 0);
          expect(reader?.keys.toSorted() ?? [], `${client} at ${path}`).toEqual(keys);
          if (reader !== undefined) expect(shown).toContain(reader.value);
          found += keys.length;
        }
      }
    });
    await fc.assert(property, RUNS);
    expect(found).toBeGreaterThan(RUNS.numRuns / 2);
  });

  test('a client is behind until it reads a changed value, and never after that', async () => {
    let behind = 0;
    const query = fc.constantFrom('/', '/self', '/', '/self', ...world.queries);
    const follows = fc.tuple(...world.clients.map(() => query));
    const writes = fc.array(world.command, { minLength: 6, maxLength: 6 });
    const property = fc.property(historyOf(world), follows, writes, async (commands, paths, later) => {
      const node = await nodeWith(commands);
      const readAll = () =>
        Promise.all(world.clients.map((client, i) => answerOf(node, client, paths[i] ?? '')));
      const ownerOf = (client: string) => node.replica.state.read((view) => view.registry().binding(client));
      const ownersOf = () =>
        world.clients.map((client) =>
          JSON.stringify([ownerOf(client), node.replica.state.read((view) => view.grants().has(client))]),
        );
      let before = await readAll();
      for (const command of later) {
        const [last, owners] = [node.replica.version(), ownersOf()];
        const version = apply(node, command);
        if (version === last) continue;
        const { hosts } = await node.rollout(version);
        expect(hosts.filter(({ state }) => state === 'delivered')).toEqual([]);
        const after = await readAll();
        for (const [i, client] of world.clients.entries()) {
          // An address with a new owner is another machine, which has not asked yet.
          if (before[i] === after[i] || owners[i] !== ownersOf()[i]) continue;
          // A value beside the path can change the answer too, by hiding one or by making a list.
          const isBeside = command.type !== 'setRange' && 'tree' in command && command.tree === 'data';
          const changed = node.replica.state.read(
            (view) => view.history({ before: null, limit: 1 })[0]?.changes,
          );
          const seen = sourcesIn(`${before[i]}${after[i]}`, '');
          if (isBeside && !changed?.some(({ path }) => seen.includes(path))) continue;
          const host = ownerOf(client)?.host;
          const listed = hosts.find((one) => one.address === client || one.host === host);
          expect(listed?.state, `${client} at ${paths[i]}: ${before[i]} became ${after[i]}`).toBe('behind');
          behind += 1;
        }
        // Here nobody repeats the request that a host has made from an earlier address.
        const lacking = (await node.rollout(version)).hosts.filter(
          ({ state, host, address }) =>
            (state === 'behind' || state === 'unknown') && (ownerOf(address ?? '')?.host ?? null) === host,
        );
        expect(lacking).toEqual([]);
        before = after;
      }
    });
    await fc.assert(property, RUNS);
    expect(behind).toBeGreaterThan(RUNS.numRuns / 5);
  });
});
