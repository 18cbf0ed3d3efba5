import { beforeAll, expect, test } from 'vitest';
import { DEFAULT_METAD_SETTINGS } from '../../packages/metad-api/src/core/settings.ts';
import { loadCases } from '../conformance/case-format.ts';
import { useCluster } from '../harness/cluster.ts';
import { type Reply, send } from '../harness/http.ts';
import { LINUX_ONLY } from '../runner/skips.ts';
import { constant } from './constants.ts';
import { read } from './markdown.ts';

// Each row of the differences from the original Metad has a check here, or conformance cases, which three nodes run.

const PAGE = 'docs/operations/moving-in.md';
const FLAGS = ['--trusted_proxies', '127.0.0.1'];
const cluster = useCluster();

beforeAll(() => cluster.form(1, ...FLAGS));

function manage(method: string, path: string, body?: string | Buffer): Promise<Reply> {
  return send({ port: cluster.node(1).ports.manage, method, path, body });
}

async function put(path: string, value: unknown): Promise<Reply> {
  const reply = await manage('PUT', path, JSON.stringify(value));
  expect(reply.status, reply.text).toBe(200);
  return reply;
}

function guest(path: string, from: string, headers = {}): Promise<Reply> {
  return send({ port: cluster.node(1).ports.metadata, path, from, headers });
}

/** The names of conformance cases, or a function that queries the node. */
type Check = readonly string[] | (() => Promise<void>);

/** By the first and the last cell of the row, so that a changed statement needs a look at its check. */
const CHECKS: Readonly<Record<string, readonly Check[]>> = {
  'any write: is visible on the manage port once confirmed': [['writes-are-visible-at-once']],
  'a large write: is applied completely and atomically': [['writes-large-body']],
  'X-Metad-Version: is the same on every node, and survives restarts': [
    ['headers-version-is-the-same-everywhere'],
    async () => {
      await put('/v1/data/restart', 'x');
      const before = await cluster.version(1);
      await cluster.kill9(1);
      await cluster.start(1, ...FLAGS);
      expect(await cluster.version(1)).toBe(before);
    },
  ],
  'a long poll whose target is deleted: returns 404': [['wait-deletion-answers-404']],
  'a long poll without a change: returns after 25 seconds, or after timeout': [
    ['wait-timeout'],
    async () => expect(DEFAULT_METAD_SETTINGS.waitTimeoutSeconds).toBe(25),
  ],
  '/self?wait=true without a mapping: waits until the client has a mapping': [['wait-self-unmapped']],
  'a long poll with prev_version=abc or index=7: waits for at most one second': [
    async () => {
      for (const query of ['prev_version=abc', 'index=7'])
        expect((await guest(`/self?wait=true&${query}&timeout=600`, '127.0.1.9')).status).toBe(404);
    },
  ],
  'a change that the client may not see: does not make the long poll return': [['wait-forbidden-change']],
  'wait=true&prev_version=0, which confd sends: waits for at most one second': [
    async () => {
      // An ordinary long poll would outlast the time limit of the request.
      expect((await guest('/self?wait=true&prev_version=0&timeout=600', '127.0.1.9')).status).toBe(404);
      expect(constant('metad-api/core/metadata/long-poll', 'PRESENT_STATE_WAIT_MS')).toBe(1000);
    },
  ],
  'a number such as 1161888007138312192 or 1.10: keeps its exact digits': [
    ['coercion-number-formats', 'coercion-large-integers'],
  ],
  'a body that is not UTF-8, or has text after its JSON: is rejected with 400': [
    ['errors-text-after-the-body'],
    async () => expect((await manage('PUT', '/v1/data/a', Buffer.from('"\xe9"', 'latin1'))).status).toBe(400),
  ],
  'rules with "Path" and "Mode": are rejected with 400; use path and mode': [
    async () =>
      expect((await manage('PUT', '/v1/rule', '{"10.0.0.1":[{"Path":"/","Mode":1}]}')).status).toBe(400),
  ],
  'two rules for one path, or the mode -1: are rejected with 400': [
    ['errors-rule-duplicate-path', 'errors-rule-mode-minus-one'],
  ],
  'an exact rule beside a rule with *: leaves the wildcard rule in effect for sibling paths': [
    ['rules-exact-sibling-does-not-lift-a-wildcard'],
  ],
  'PUT of a list over a list: replaces the list': [['writes-put-array-replaces-the-list']],
  'PUT of a value over a branch, or of a list over other keys: is rejected with 409; use POST': [
    ['writes-put-leaf-over-tree-keeps-the-tree', 'coercion-top-level-array'],
  ],
  'a write below a value: replaces the value': [['writes-replaced-value-does-not-come-back']],
  'a write with an unknown parameter, or a DELETE with a body: is rejected with 400': [
    async () => {
      expect((await manage('DELETE', '/v1/mapping?hosts=10.0.0.1')).status).toBe(400);
      expect((await manage('DELETE', '/v1/rule?subs=10.0.0.1')).status).toBe(400);
      expect((await manage('DELETE', '/v1/data?dry_run=true')).status).toBe(400);
      expect((await manage('DELETE', '/v1/data', '["a"]')).status).toBe(400);
      expect((await manage('PUT', '/v1/data?subs=a', '{"a":"1"}')).status).toBe(400);
    },
  ],
  'DELETE ?subs=a&subs=b: removes both a and b': [
    async () => {
      await put('/v1/data/subs', { a: '1', b: '2', c: '3' });
      await manage('DELETE', '/v1/data/subs?subs=a&subs=b');
      expect((await manage('GET', '/v1/data/subs')).text).toBe('/c\t3\n');
    },
  ],
  'DELETE ?subs=: removes nothing': [['deletes-empty-subs']],
  'DELETE /v1/rule without hosts: is rejected with 400': [
    ['rules-delete-without-hosts'],
    async () => expect((await manage('DELETE', '/v1/rule')).text).toContain('?hosts=IP'),
  ],
  'DELETE of rules or a mapping by a name that is not an address: is rejected with 400': [
    ['mapping-delete-all'],
    async () => expect((await manage('DELETE', '/v1/rule?hosts=web-1')).status).toBe(400),
  ],
  'a mapping target with *, without rules: the * is taken literally; use access rules for wildcards': [
    async () => {
      await put('/v1/data/stars', { '*': 'star', other: 'secret' });
      await put('/v1/mapping/127.0.1.1', { all: '/stars/*' });
      expect((await guest('/stars', '127.0.1.1')).text).toBe('/*\tstar\n');
    },
  ],
  'a rule or a target such as /key*, or a rule with an empty path: is rejected with 400': [
    ['rules-wildcard-is-a-whole-name'],
    async () => {
      expect((await manage('PUT', '/v1/rule', '{"10.0.0.2":[{"path":"","mode":1}]}')).status).toBe(400);
      expect((await manage('PUT', '/v1/mapping/10.0.0.2/a', '"/key*"')).status).toBe(400);
    },
  ],
  'a rule or a mapping that shows the host of another tenant: is rejected with 409': [
    async () => {
      await put('/v1/hosts/owned', { addresses: [], tenant: 'red' });
      expect((await manage('PUT', '/v1/mapping/10.0.0.2/a', '"/nodes/owned"')).status).toBe(409);
    },
  ],
  'a write with . or .. in a path: is rejected with 400': [
    async () => {
      expect((await manage('DELETE', '/v1/data/a/%2e%2e')).status).toBe(400);
    },
  ],
  'an empty JSON key in the data: is rejected with 400': [
    async () => expect((await manage('PUT', '/v1/data/a', '{"":"x","b":"y"}')).status).toBe(400),
  ],
  'DELETE, POST or a list for a path with a final /: is rejected with 400; remove the slash': [
    ['paths-collections-with-slash'],
    async () => expect((await manage('POST', '/v1/data/nodes/', '{}')).status).toBe(400),
    async () => expect((await manage('PUT', '/v1/data/nodes/', '[]')).status).toBe(400),
  ],
  'a target or an allowing rule with a final /: is rejected with 400; remove the slash': [
    ['mapping-does-not-need-its-target', 'rules-paths-are-cleaned', 'wait-self-target-spelling'],
  ],
  '// in the path or a key of a write: is rejected with 400; remove one slash': [
    async () => {
      expect((await manage('PUT', '/v1/data/a//b', '"1"')).status).toBe(400);
      expect((await manage('PUT', '/v1/data', '{"a//b":"1"}')).status).toBe(400);
    },
  ],
  'two keys for one path, such as /api and /api/: are rejected with 400; keep one key': [
    async () => {
      for (const body of ['{"/api":1,"/api/":2}', '{"api/b":1,"api":{"b":2}}'])
        expect(await manage('PUT', '/v1/data/twice', body)).toMatchObject({
          status: 400,
          text: expect.stringContaining('"/twice/api'),
        });
    },
  ],
  "DELETE ?subs=a,b, if a child is named a,b: is rejected with 400; repeat subs, or use the child's path": [
    async () => {
      await put('/v1/data/commas', { 'a,b': '1', a: '2', b: '3', c: '4', 'c,d': '5' });
      expect((await manage('DELETE', '/v1/data/commas?subs=a%2Cb')).status).toBe(400);
      expect((await manage('DELETE', '/v1/data/commas?subs=a&subs=b')).status).toBe(200);
      await cluster.client().data.delete('/commas', { subs: ['c', 'd'] });
      expect((await manage('DELETE', '/v1/data/commas/a,b')).status).toBe(200);
      expect((await manage('GET', '/v1/data/commas')).text).toBe('/c,d\t5\n');
    },
  ],
  'a rule with an unknown field, or a repeated key in rules or mappings: is rejected with 400': [
    async () => {
      for (const body of ['{"::1":[{"path":"/a","except":"b"}]}', '{"::1":[],"::1":[]}'])
        expect((await manage('PUT', '/v1/rule', body)).status).toBe(400);
    },
  ],
  'a write to /v1/mapping/10.0.0.0/24: is rejected with 400': [
    async () => expect((await manage('PUT', '/v1/mapping/10.0.0.0/24', '{"a":"/a"}')).status).toBe(400),
  ],
  'X-Forwarded-For from a sender that is not a trusted proxy: is refused with 403': [
    async () => {
      await put('/v1/data/forwarded', 'yes');
      await put('/v1/mapping/10.0.0.3', { key: '/forwarded' });
      const header = { 'X-Forwarded-For': '10.0.0.3' };
      expect((await guest('/self/key', '127.0.0.1', header)).text).toBe('yes');
      expect((await guest('/self/key', '127.0.1.2', header)).status).toBe(403);
    },
  ],
  '/latest/…, with a key cloud-init in the mapping: returns boot files': [
    async () => {
      await put('/v1/data/boot', { 'meta-data': { 'instance-id': 'i-4' }, 'user-data': '#cloud-config\n' });
      await put('/v1/mapping/127.0.1.3', { 'cloud-init': '/boot' });
      expect((await guest('/latest/user-data', '127.0.1.3')).text).toBe('#cloud-config\n');
    },
  ],
};

test(`each row of ${PAGE} has a check`, () => {
  const [, original = ''] = read(PAGE).split(/\n## Differences from the original Metad\n(.*?)(?:\n## |$)/s);
  const rows = [...original.matchAll(/^\| (.+?) +\| .+? \| (.+?) +\|$/gm)].slice(2);
  const statements = rows.map(([, first, last]) => `${first}: ${last}`.replace(/[`[]|\]\(.*?\)/g, ''));
  expect(statements).toEqual(Object.keys(CHECKS));
});

const cases = loadCases().map(({ name }) => name);

test.for(Object.entries(CHECKS))('%s', LINUX_ONLY, async ([, checks]) => {
  for (const check of checks) {
    if (typeof check === 'function') await check();
    else expect(cases).toEqual(expect.arrayContaining([...check]));
  }
});
