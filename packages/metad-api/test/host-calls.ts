import { expect } from 'vitest';
import { JSON_TYPE, TestNode, versionOf } from './test-node.ts';

const TOKEN = 'the-own-token-of-the-port';

/** A node with a token on its manage port, and short ways to call it. */
export function hostNode({ level = 3 } = {}) {
  const node = new TestNode({ manageTokens: [TOKEN] });
  const raise = (to: number) => node.replica.applyAll([{ type: 'setFeatureLevel', level: to }]);
  raise(level);
  const calling =
    (token: string) =>
    async (line: string, body?: unknown, more: Record<string, string> = {}) => {
      const [method = '', path = ''] = line.split(' ');
      const response = await node.manage(method, path, body, {
        headers: { ...JSON_TYPE, authorization: `Bearer ${token}`, ...more },
      });
      const { status, headers } = response;
      const bytes = Buffer.from(await response.arrayBuffer());
      const isJson = headers.get('content-type')?.includes('json');
      return {
        status,
        headers,
        bytes,
        version: versionOf(response),
        body: isJson ? JSON.parse(String(bytes)) : null,
      };
    };
  const call = calling(TOKEN);
  const must = async (...sent: Parameters<typeof call>) => {
    const reply = await call(...sent);
    expect(reply.status, String(reply.bytes)).toBe(200);
    return reply;
  };
  const get = async (path: string) => (await must(`GET ${path}`)).body;
  let credentials = 0;
  const as = async (scopes: object) =>
    calling((await must(`PUT /v1/credentials/c${credentials++}`, { scopes })).body.token);
  /** The call must be refused, and change nothing. */
  const refused = async (status: number, message: RegExp, ...sent: Parameters<typeof call>) => {
    const before = node.replica.version();
    expect(await call(...sent)).toMatchObject({ status, body: { message: expect.stringMatching(message) } });
    expect(node.replica.version()).toBe(before);
  };
  return { node, raise, call, must, get, as, refused };
}
