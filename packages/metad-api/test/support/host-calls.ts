import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { expect } from 'vitest';
import { ManagePort } from './manage-port.ts';

type Request = Parameters<ManagePort['ask']>;

/** A `ManagePort` as single functions, whose responses have a parsed body. */
export function hostNode({ level = MIN_FEATURE_LEVEL } = {}) {
  const port = ManagePort.open(level);
  const { node } = port;
  const raise = (to: number) => node.replica.applyAll([{ type: 'setFeatureLevel', level: to }]);
  const call = async (...request: Request) => parsed(await port.ask(...request));
  const must = async (...request: Request) => parsed(await port.must(...request));
  const get = async (path: string) => (await must(`GET ${path}`)).body;
  let credentials = 0;
  const as = async (scopes: object) => {
    const limited = await port.withScopes(scopes, `c${credentials++}`);
    return async (...request: Request) => parsed(await limited.ask(...request));
  };
  /** The call must be refused, and change nothing. */
  const refused = async (status: number, message: RegExp, ...request: Request) => {
    const before = node.replica.version();
    expect(await call(...request)).toMatchObject({
      status,
      body: { message: expect.stringMatching(message) },
    });
    expect(node.replica.version()).toBe(before);
  };
  return { node, raise, call, must, get, as, refused };
}

function parsed(reply: Awaited<ReturnType<ManagePort['ask']>>) {
  const isJson = reply.headers.get('content-type')?.includes('json');
  return { ...reply, body: isJson ? JSON.parse(reply.text) : null };
}
