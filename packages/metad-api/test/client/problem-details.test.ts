import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { describe, expect, onTestFinished, test } from 'vitest';
import { MetadError, MetadManageClient, type ProblemDetails } from '../../src/client/index.ts';
import { listening } from '../support/listening.ts';
import { JSON_TYPE, NOT_FOUND, TestNode } from '../support/test-node.ts';

function newNode(): TestNode {
  const node = new TestNode({ maxValueBytes: 100 });
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }]);
  return node;
}

async function bodyOf(node: TestNode, request: string, body?: unknown) {
  const [method = '', path = ''] = request.split(' ');
  return JSON.parse(await (await node.manage(method, path, body, { headers: JSON_TYPE })).text());
}

const FINE = { put: '/v1/data/a', value: '1' };
const SECOND = { list: 'do', index: 1 } as const;
const FIRST_CONDITION = { list: 'if', index: 0 } as const;
const LONG = 'x'.repeat(101);

describe('a node sends details', () => {
  const hostWith = (value: object) => ({ put: '/v1/hosts/web', value: { addresses: [], ...value } });

  test.for<[string, object, Partial<ProblemDetails>]>([
    ['a large value', { put: '/v1/data/b', value: { c: LONG } }, { path: '/b/c' }],
    ['a large boot file', hostWith({ cloudInit: { 'user-data': LONG } }), { file: 'user-data' }],
    ['bad base64', hostWith({ cloudInit: { 'vendor-data': { base64: '!' } } }), { file: 'vendor-data' }],
    ['bad meta-data', hostWith({ cloudInit: { 'meta-data': '- a' } }), { file: 'meta-data' }],
    [
      'a range as an address',
      hostWith({ addresses: ['10.0.0.0/24'] }),
      { remedy: 'useRange', advice: expect.any(String) },
    ],
  ])('of %s in a batch', async ([, operation, expected]) => {
    const { message, details } = await bodyOf(newNode(), 'POST /v1/batch', { do: [FINE, operation] });
    expect(details).toEqual({ cause: expect.any(String), position: SECOND, ...expected });
    expect(message).toBe(`do[1]: ${[details.cause, details.advice ?? []].flat().join('; ')}`);
    expect(details.cause.startsWith(expected.file ?? '')).toBe(true);
  });

  test('of invalid JSON in an item of a batch', async () => {
    const node = newNode();
    const wrong = 'Invalid input: expected string, received number';
    expect(await bodyOf(node, 'POST /v1/batch', { do: [FINE, { put: 7, value: '1' }] })).toMatchObject({
      message: `invalid json: do[1] put: ${wrong}`,
      details: { cause: `invalid json: put: ${wrong}`, position: SECOND },
    });
    const { details } = await bodyOf(node, 'POST /v1/batch-preview', { if: [7], do: [FINE] });
    expect(details.position).toEqual(FIRST_CONDITION);
  });

  test('of a failed condition, and of a missing scope', async () => {
    const node = newNode();
    const failed = await bodyOf(node, 'POST /v1/batch', { if: [{ path: '/b', present: true }], do: [FINE] });
    expect(failed.details).toEqual({ cause: '/b does not exist', position: FIRST_CONDITION });
    const guarded = new TestNode({ manageTokens: ['the-token-of-the-administrator'] });
    guarded.replica.applyAll([{ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }]);
    const send = async (token: string, method: string, path: string, body: unknown) => {
      const headers = { ...JSON_TYPE, authorization: `Bearer ${token}` };
      return JSON.parse(await (await guarded.manage(method, path, body, { headers })).text());
    };
    const { token } = await send('the-token-of-the-administrator', 'PUT', '/v1/credentials/app', {
      scopes: { write: ['/a'] },
    });
    const lacking = await send(token, 'POST', '/v1/batch', { do: [FINE, { put: '/v1/data/b', value: '1' }] });
    expect(lacking).toMatchObject({ code: 403, details: { position: SECOND } });
    const writer = await send('the-token-of-the-administrator', 'PUT', '/v1/credentials/writer', {
      scopes: { write: ['/'], rules: true },
    });
    expect(await send(writer.token, 'POST', '/v1/undo', { version: 99 })).toMatchObject({
      details: { remedy: 'readHistory' },
    });
  });

  test('of refused undos', async () => {
    const node = newNode();
    await node.write('PUT', '/v1/data/a', '1');
    const version = await node.write('DELETE', '/v1/data/a');
    await node.write('PUT', '/v1/data/a', '2');
    await node.allow('10.0.0.7', '/');
    const remedyOf = async (body: object) => (await bodyOf(node, 'POST /v1/undo', body)).details.remedy;
    expect(await remedyOf({ version })).toBe('overwrite');
    expect(await remedyOf({ version, overwrite: true })).toBe('expose');
    expect(await remedyOf({ version: 99 })).toBe('readHistory');
  });

  test('of conflicts of hosts and networks', async () => {
    const node = newNode();
    await node.write('PUT', '/v1/hosts/db', { addresses: ['10.0.0.1'] });
    expect((await bodyOf(node, 'PUT /v1/hosts/web', { addresses: ['10.0.0.1'] })).details).toMatchObject({
      cause: '10.0.0.1 belongs to the host "db"',
      remedy: 'takeOver',
    });
    await node.write('PUT', '/v1/sessions', { default: 'required' });
    const network = { neutron: true, proxies: ['10.9.0.1'] };
    expect((await bodyOf(node, 'PUT /v1/networks/red', network)).details.remedy).toBe('sessionOff');
  });

  test('of a parameter, but not where the original API fixes the body', async () => {
    const node = newNode();
    for (const query of ['network=', 'network=a&network=b'])
      expect((await bodyOf(node, `GET /v1/hosts?${query}`)).details.parameter).toBe('network');
    expect(await bodyOf(node, 'GET /v1/data/missing')).toEqual(NOT_FOUND);
  });

  test('of warnings, in a preview', async () => {
    const node = newNode();
    const batch = { do: [{ put: '/v1/mapping/10.0.0.0', value: { a: '/nothing' } }] };
    const preview = await bodyOf(node, 'POST /v1/batch-preview?reach=true', batch);
    expect(preview.warningDetails).toHaveLength(preview.warnings.length);
    expect(preview.warningDetails).toContainEqual({
      cause: 'the mapping target "/nothing" has no data',
      path: '/nothing',
      remedy: 'fillTarget',
    });
  });

  test('of a list of warnings that it has cut', async () => {
    const hosts = Array.from({ length: 30 }, (_, i) => ({
      put: `/v1/hosts/web-${i}`,
      value: { addresses: [], cloudInit: { 'user-data': 'no header' } },
    }));
    const { headers } = await newNode().manage('POST', '/v1/batch', { do: hosts });
    const listOf = (name: string): unknown[] => JSON.parse(headers.get(name) ?? '');
    expect(listOf('x-metad-warning-details')).toHaveLength(listOf('x-metad-warning').length);
    expect(listOf('x-metad-warning-details').at(-1)).toMatchObject({ remedy: 'listWarnings' });
  });

  test('as its OpenAPI document says', async () => {
    const { schemas } = (await bodyOf(newNode(), 'GET /openapi.json')).components;
    expect(schemas.Problem.properties.details).toEqual({ $ref: '#/components/schemas/ProblemDetails' });
    expect(schemas.ProblemDetails.required).toEqual(['cause']);
    expect(JSON.stringify(schemas.WritePreview.properties.warningDetails)).toContain('ProblemDetails');
  });
});

/** The client of a server that gives one answer to everything. */
async function clientOf(status: number, body: object, headers = {}): Promise<MetadManageClient> {
  const { port } = await listening((_, response) => {
    response.writeHead(status, { 'x-metad-version': '1', ...headers }).end(JSON.stringify(body));
  });
  const client = new MetadManageClient({ endpoints: [`http://127.0.0.1:${port}`] });
  onTestFinished(() => client.close());
  return client;
}

async function detailsOfRefusal(body: object): Promise<ProblemDetails | null> {
  const client = await clientOf(400, { code: 400, type: 'ERROR', ...body });
  const error = await client.batch({ do: [FINE] }).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(MetadError);
  return (error as MetadError).details;
}

describe('the client', () => {
  test('takes the details that a node sends, whatever its message says', async () => {
    const details = { cause: 'occupied', position: SECOND, advice: 'take it', remedy: 'takeOver' };
    expect(await detailsOfRefusal({ message: 'if[7]: ranges are at /v1/ranges', details })).toEqual(details);
  });

  test('leaves out details that are damaged, or that only a later release knows', async () => {
    const details = { cause: 'no', position: { list: 'else', index: 1 }, path: 7, remedy: 'wait', more: 1 };
    expect(await detailsOfRefusal({ message: 'no', details })).toEqual({ cause: 'no' });
    expect(await detailsOfRefusal({ message: 'no', details: 'none' })).toBeNull();
  });

  test('has the details of each warning', async () => {
    const warnings = ['plain', 'reworded'];
    const warningDetails = [null, { cause: 'a prefix', remedy: 'useRange' }];
    const preview = { changes: [], truncated: false, undo: true, warnings, warningDetails };
    const client = await clientOf(200, preview, {
      'x-metad-warning': JSON.stringify(warnings),
      'x-metad-warning-details': JSON.stringify(warningDetails),
    });
    expect(await client.batch({ do: [FINE] })).toMatchObject({ warnings, warningDetails });
    expect(await client.dryRun.batch({ do: [FINE] })).toMatchObject({ warnings, warningDetails });
  });
});
