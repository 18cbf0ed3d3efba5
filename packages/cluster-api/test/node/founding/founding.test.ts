import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { nodeId } from '@metad/raft-core';
import { afterAll, describe, expect, test } from 'vitest';
import { isLong, seeds } from '../../../../../test/runner/effort.ts';
import { Founding, type MemberProbe } from '../../../src/node/founding/founding.ts';
import {
  decodeFoundingView,
  encodeFoundingView,
  type FoundingView,
} from '../../../src/peers/handshake/founding-view.ts';
import { FoundingWorld } from '../../support/founding-world.ts';

const SEEDS = isLong ? 100_000 : 1_000;
const SOURCE = new URL('../../../src/node/founding/founding.ts', import.meta.url);
const MEMBERS = new Map([1, 2, 3].map((id) => [nodeId(id), `10.0.0.${id}:1`]));

/** Returns the first seed that fails, with the reason, or null. */
function firstFailure(type: typeof Founding, count: number): string | null {
  for (const seed of seeds(count)) {
    try {
      const world = new FoundingWorld(seed, type);
      world.trouble(300);
      world.peace();
    } catch (error) {
      return `seed ${seed}: ${error}`;
    }
  }
  return null;
}

test('there is never a second cluster, and always one when all nodes are connected', {
  timeout: 10 * 60_000,
}, () => {
  expect(firstFailure(Founding, SEEDS)).toBeNull();
});

describe('the test notices a known bug', () => {
  const dir = mkdtempSync(join(tmpdir(), 'metad-founding-'));
  afterAll(() => rmSync(dir, { recursive: true }));

  test.each([
    [
      'founds before all have agreed',
      'others.every(hasAgreed)',
      'others.some(hasAgreed) || others.length === 0',
    ],
    ['leaves out a majority', 'return nodes >= majority(this.#members.size);', 'return nodes >= 1;'],
    ['founds beside a member with a cluster', "probe.type !== 'answered' || probe.cluster === null", 'true'],
  ])('it %s', async (name, from, to) => {
    const source = readFileSync(SOURCE, 'utf8');
    expect(source.split(from).length, 'the text occurs once').toBe(2);
    const file = join(dir, `${name.replaceAll(' ', '-')}.ts`);
    const patched = source
      .replace(from, to)
      .replace("'@metad/raft-core'", `'${import.meta.resolve('@metad/raft-core')}'`);
    writeFileSync(file, patched);
    const { Founding: Mutant } = await import(/* @vite-ignore */ pathToFileURL(file).href);
    expect(firstFailure(Mutant, 20_000)).not.toBeNull();
  });
});

describe('an empty node', () => {
  const view = (changes: Partial<FoundingView> = {}): FoundingView => ({
    members: MEMBERS,
    without: [],
    isAllowed: true,
    proposal: null,
    ...changes,
  });
  const seen = (id: number, changes: Partial<Extract<MemberProbe, { type: 'answered' }>> = {}) =>
    [
      nodeId(id),
      {
        type: 'answered',
        node: nodeId(id),
        instance: `disk-${id}`,
        cluster: null,
        founding: view(),
        ...changes,
      } as MemberProbe,
    ] as const;
  const unreachable = (id: number) =>
    [nodeId(id), { type: 'unreachable', reason: 'refused' } as MemberProbe] as const;
  const founding = (isAllowed = true) =>
    new Founding({
      node: nodeId(1),
      instance: 'disk-1',
      members: MEMBERS,
      isAllowed,
      proposal: null,
      newClusterId: () => 'new',
    });

  test.each([
    [
      'a member has a cluster',
      [seen(2, { cluster: 'old', founding: null }), unreachable(3)],
      /node 2 at 10.0.0.2:1 has a cluster already/,
    ],
    [
      'a member is missing',
      [seen(2), unreachable(3)],
      /is waiting for node 3 \(refused\)\. If there never was a cluster.*metadctl member bootstrap --without 3/,
    ],
    [
      'a majority is missing',
      [unreachable(2), unreachable(3)],
      /is waiting for node 2 \(refused\), node 3 \(refused\)$/,
    ],
    [
      'the lists differ',
      [seen(2, { founding: view({ members: new Map([...MEMBERS].slice(1)) }) }), seen(3)],
      /a different --initial_cluster: 2=/,
    ],
    [
      'another node answers',
      [seen(2, { node: nodeId(7) }), seen(3)],
      /expected node 2 at \S+, but node 7 responded/,
    ],
    [
      'a member was started without the list',
      [seen(2, { founding: null }), seen(3)],
      /started without --initial_cluster/,
    ],
  ])('waits and logs the reason when %s', (_, probes, reason) => {
    expect(founding().decide(new Map(probes))).toEqual({
      type: 'wait',
      reason: expect.stringMatching(reason),
    });
  });

  test('founds no cluster without the permission of the operator', () => {
    const empty = founding(false);
    const probes = new Map([2, 3].map((id) => seen(id, { founding: view({ isAllowed: false }) })));
    expect(empty.decide(probes)).toMatchObject({
      type: 'wait',
      reason: expect.stringContaining('metadctl member bootstrap'),
    });
    expect(empty.allow([])).toBeNull();
    expect(empty.decide(probes)).toMatchObject({ type: 'agree', proposal: { cluster: 'new' } });
  });

  test('refuses to leave out an unknown node, or a majority', () => {
    expect(founding().allow([nodeId(9)])).toMatch(/node 9 is not in --initial_cluster/);
    expect(founding().allow([nodeId(2), nodeId(3)])).toMatch(/needs a majority/);
  });

  test('sends its view to the others in one header', () => {
    const empty = founding();
    const step = empty.decide(new Map([2, 3].map((id) => seen(id))));
    if (step.type !== 'agree') throw new Error(`it agrees, not ${step.type}`);
    empty.agreed(step.proposal);
    const header = encodeFoundingView(empty.view);
    expect(header).toMatch(/^[\x20-\x7e]+$/);
    expect(decodeFoundingView(header)).toEqual(empty.view);
    for (const wrong of ['', 'null', '{}', header.slice(1), undefined])
      expect(decodeFoundingView(wrong)).toBeNull();
  });
});
