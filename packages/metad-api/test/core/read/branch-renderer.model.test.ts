import { type ContentCommand, type Leaf, writeOf } from '@metad/kv-store';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import type { Form } from '../../../src/core/http/negotiate.ts';
import { LongRead } from '../../../src/core/read/long-read.ts';
import { Listing } from '../../../src/core/render/listing.ts';
import { renderProblem } from '../../../src/core/render/render.ts';
import { DEFAULT_METAD_SETTINGS } from '../../../src/core/settings.ts';
import { EntitlementReader } from '../../../src/core/view/entitlements.ts';
import { createMetadApps } from '../../../src/metad-apps.ts';
import { HOST_GRANTS } from '../../../src/vm/grants/host-grants.ts';
import { InProcessReplica } from '../../support/in-process-replica.ts';
import { naiveView } from '../../support/naive-view.ts';
import { MULTI_BYTE, useSmallBuffers } from '../../support/small-buffers.ts';
import { askMetadata, ManualClock, versionOf } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';
import { readWhole, renderWhole } from '../../support/whole-reads.ts';

// Clients with overlapping mappings and rules read shared branches while the data and the rules change. Each response
// must have the bytes of an uncached read at its version, and the content of `naiveView`, which shares no code with either.

/** Names whose order differs between the formats, between UTF-8 and UTF-16, or that need quotes. */
const AWKWARD = ['a', 'a-b', 'a.b', 'a0', 'self', '10', 'é', '\uffee', '😀', '\u{10ffff}z', 'no', 'a"\t: b'];
const MEMBERS = [...AWKWARD, ...Array.from({ length: 9 }, (_, i) => String(i))];
const CLIENTS = Array.from({ length: 6 }, (_, i) => `10.1.0.${i + 1}`);
/** `/c/list` is a list until a write adds another name to it. */
const WIDE = ['/c/hosts', '/c/roles/a', '/c/roles/a-b', '/c/list', '/over'];
const FORMS: readonly Form[] = [
  { format: 'json', pretty: false },
  { format: 'json', pretty: true },
  { format: 'yaml', pretty: false },
  { format: 'text', pretty: false },
];
const ACCEPT = { json: 'application/json', yaml: 'application/yaml', text: 'text/plain' };
const PATHS =
  '/ / /self /self /self /self/hosts /self/g /self/g/hosts /self/hosts/a /c /c/hosts /c/roles'.split(' ');

/** Each value differs from all others, so that no value can be mistaken for one that the client may read. */
function startData(padding: number): Leaf[] {
  const branches = WIDE.flatMap((wide) =>
    (wide === '/c/list' ? Array.from({ length: 20 }, (_, i) => i) : MEMBERS).map((name) => `${wide}/${name}`),
  );
  const paths = [
    ...branches.flatMap((branch, i) => (i % 5 === 1 ? [branch] : [`${branch}/ip`, `${branch}/token`])),
    ...['/own/a/ip', '/own/a-b', '/own/new/x', '/self/x', '/c/env'],
    ...MEMBERS.slice(-14).map((name) => `/top${name}`),
  ];
  return paths.map((path) => [path, `${path}${`${MULTI_BYTE}\n`.repeat(padding * 0.37)}`]);
}

const member = fc.constantFrom('a', 'a', 'a-b', 'a-b', '0', '8', 'new', ...AWKWARD);
const wide = fc.constantFrom('/c/hosts', '/c/hosts', '/own', ...WIDE);
const dataPath = fc
  .tuple(
    fc.oneof({ weight: 3, arbitrary: wide }, fc.constantFrom('/c', '/c/roles')),
    member,
    fc.constantFrom('', '/ip', '/token', '/token/x'),
  )
  .map(([branch, name, rest]) => `${branch}/${name}${rest}`);
const target = fc.oneof(wide, wide, fc.constantFrom('/', '/c', '/c/roles', '/none'), dataPath);
const layers = fc.uniqueArray(target, { minLength: 2, maxLength: 3 }).map((list) => JSON.stringify(list));
const key = fc.constantFrom(
  '/hosts',
  '/hosts',
  '/hosts-1',
  '/host',
  '/g/hosts',
  '/g/hosts.x',
  '/g/n/o',
  '/😀',
);
const rule = fc.record({
  path: fc.oneof(
    dataPath,
    target,
    fc.constantFrom(
      '/c/hosts/*/token',
      '/c/*/*/token',
      '/c/roles/*/*/token',
      '/c/roles/*/a',
      '/*/*/ip',
      '/c/hosts/*',
    ),
  ),
  mode: fc.constantFrom(0, 1),
});
const BASE_RULES = [
  [{ path: '/', mode: 1 }],
  [
    { path: '/c', mode: 1 },
    { path: '/own', mode: 1 },
    { path: '/c/hosts/*/token', mode: 0 },
    { path: '/c/roles/*/*/token', mode: 0 },
  ],
  [],
] as const;
const someClients = fc.subarray(CLIENTS, { minLength: 1 });

const setKey = fc.tuple(someClients, key, fc.oneof(target, target, layers)).map(
  ([clients, name, to]): ContentCommand => ({
    type: 'merge',
    tree: 'mapping',
    leaves: clients.map((client) => [`/${client}${name}`, to]),
  }),
);
/** All clients get the same base, and each gets rules of its own. */
const setRules = fc
  .tuple(
    someClients,
    fc.constantFrom(...BASE_RULES),
    fc.iterator(fc.array(rule, { maxLength: 2 }), { minLength: Infinity }),
  )
  .map(
    ([clients, base, own]): ContentCommand => ({
      type: 'setRules',
      rules: clients.map((client) => [
        client,
        [...new Map([...base, ...(own.next().value ?? [])].map((one) => [one.path, one])).values()],
      ]),
    }),
  );
const command = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.tuple(dataPath, fc.nat()).map(
      ([path, n]): ContentCommand => ({
        type: 'merge',
        tree: 'data',
        leaves: [[path, `${path}=${MULTI_BYTE}${n}`]],
      }),
    ),
  },
  fc
    .oneof(dataPath, dataPath, dataPath, wide)
    .map((path): ContentCommand => ({ type: 'delete', tree: 'data', paths: [path] })),
  setKey,
  setRules,
);

const step = fc.record({
  /** Each of them is applied a few turns after the step's reads began. */
  commands: fc.array(fc.tuple(command, fc.nat(4)), { minLength: 1, maxLength: 3 }),
  publication: fc.constantFrom('now', 'now', 'now', 'late', 'reset'),
  clients: fc.shuffledSubarray(CLIENTS, { minLength: 3 }),
  sweeps: fc.constantFrom(0, 0, 1, 3),
});
const resource = fc.record({
  path: fc.constantFrom(...PATHS),
  form: fc.constantFrom(...FORMS),
  hasEnvelope: fc.constantFrom(false, false, true),
});

function reference(replica: InProcessReplica, client: string, path: string, form: Form) {
  return replica.state.read((view) => {
    const entitlement = new EntitlementReader(HOST_GRANTS).read(view, client);
    const found = readWhole(view, entitlement, path);
    if (found.type !== 'missing') return { status: 200, body: renderWhole(found, form) };
    return { status: 404, body: renderProblem({ reason: 'notFound', message: 'Not found' }, form) };
  });
}

const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

test('a response that is assembled from shared parts equals an uncached read of its version', {
  timeout: 600_000,
}, async () => {
  const spies = [
    vi.spyOn(Listing.prototype, 'run'),
    vi.spyOn(LongRead.prototype, 'join'),
    vi.spyOn(Listing.prototype, 'with'),
  ];
  onTestFinished(() => void vi.restoreAllMocks());
  const buffers = useSmallBuffers();
  const counts = { runs: 0, longReads: 0, overtaken: 0, updates: 0 };
  const property = fc.property(
    fc.record({
      padding: fc.constantFrom(100, 300, 700),
      grants: fc.tuple(setKey, setKey, setKey, setRules, setRules),
      steps: fc.array(step, { minLength: 3, maxLength: 5 }),
      resources: fc.array(resource, { minLength: 2, maxLength: 2 }),
      maxAnswerCacheBytes: fc.constantFrom(4000, 300_000, 1e8, 1e8),
      maxCachedClients: fc.constantFrom(2, 1000),
    }),
    async ({ padding, grants, steps, resources, ...limits }) => {
      buffers.next(padding / 100);
      const replica = new InProcessReplica();
      const settings = { ...DEFAULT_METAD_SETTINGS, ...limits };
      const apps = createMetadApps({ barrierSpacingMs: 0, replica, settings, clock: new ManualClock() });
      const apply = (one: ContentCommand) => replica.applyAll([writeOf([one])]);
      try {
        replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
        apply({ type: 'merge', tree: 'data', leaves: startData(padding) });
        apply({
          type: 'merge',
          tree: 'mapping',
          leaves: CLIENTS.map((client) => [`/${client}/hosts`, '/c/hosts']),
        });
        for (const grant of grants) apply(grant);
        const streamPath = resources[0]?.path ?? '/';
        const streams = await Promise.all(
          CLIENTS.slice(0, 2).map((client) => TestStream.open({ apps }, streamPath, { client })),
        );

        const reads: { client: string; path: string; form: Form; expected: Map<number, unknown> }[] = [];
        const references = new Map<string, unknown>();
        const noteVersion = ({ client, path, form, expected }: (typeof reads)[number]) => {
          const key = JSON.stringify([replica.version(), client, path, form]);
          if (!references.has(key)) references.set(key, reference(replica, client, path, form));
          expected.set(replica.version(), references.get(key));
        };
        const check = async (
          client: string,
          { path, hasEnvelope, form: asked }: (typeof resources)[number],
        ) => {
          const form = hasEnvelope ? ({ format: 'json', pretty: asked.pretty } as const) : asked;
          const read = { client, path, form, expected: new Map() };
          noteVersion(read);
          reads.push(read);
          const query = `?pretty=${form.pretty}&envelope=${hasEnvelope}`;
          const response = await askMetadata(apps, path + query, {
            client,
            headers: { accept: ACCEPT[form.format] },
          });
          reads.splice(reads.indexOf(read), 1);
          const bytes = Buffer.from(await response.arrayBuffer());
          expect(response.headers.get('content-length')).toBe(String(bytes.length));
          const expected = read.expected.get(versionOf(response));
          if (read.expected.size > 1) counts.overtaken += 1;
          if (hasEnvelope && response.status === 404) return expect(expected.status).toBe(404);
          const body = hasEnvelope
            ? bytes
                .toString()
                .replace(/^.*?"value":/, '')
                .slice(0, -1)
            : bytes.toString();
          expect({ status: response.status, body }, `${client} ${path}`).toEqual(expected);
        };

        for (const { commands, publication, clients, sweeps } of steps) {
          if (publication === 'late') replica.holdBack();
          else replica.publishHeldBack();
          const checks = [];
          for (const [one, turns] of commands) {
            checks.push(
              ...clients.flatMap((client) =>
                resources.map((asked) =>
                  check(client, asked).then(
                    () => null,
                    (error) => error,
                  ),
                ),
              ),
            );
            for (let turn = 0; turn < turns; turn += 1) await nextTurn();
            const batch = apply(one);
            reads.forEach(noteVersion);
            if (publication === 'reset')
              replica.publish({ ...batch, changes: [{ type: 'reset', version: batch.version }] });
          }
          for (const error of await Promise.all(checks)) if (error !== null) throw error;
          for (let sweep = 0; sweep < sweeps; sweep += 1) apps.maintain();
          expect(apps.cache().bytes).toBeLessThanOrEqual(limits.maxAnswerCacheBytes);
        }

        replica.publishHeldBack();
        for (const [i, client] of CLIENTS.entries()) {
          const expected = JSON.stringify(
            replica.state.read((view) => naiveView(view, client).at(streamPath)),
          );
          const response = await askMetadata(apps, streamPath, { client, headers: { accept: ACCEPT.json } });
          expect(await response.json()).toEqual(JSON.parse(expected));
          const stream = streams[i];
          if (stream)
            await vi.waitFor(
              async () => expect(JSON.parse(stream.lastShown ?? 'null')).toEqual(JSON.parse(expected)),
              20_000,
            );
        }
      } finally {
        counts.runs += spies[0]?.mock.calls.length ?? 0;
        counts.longReads += spies[1]?.mock.calls.length ?? 0;
        counts.updates += spies[2]?.mock.calls.length ?? 0;
        vi.clearAllMocks();
        apps.stop();
        replica.close();
      }
    },
  );
  await fc.assert(property, { numRuns: isLong ? 300 : 25, endOnFailure: true });
  for (const count of Object.values(counts)) expect(count, JSON.stringify(counts)).toBeGreaterThan(20);
});
