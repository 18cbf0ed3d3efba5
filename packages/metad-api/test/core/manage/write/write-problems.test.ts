import { expect, test } from 'vitest';
import { ObservedNode } from '../../../support/observed-nodes.ts';
import { JSON_TYPE } from '../../../support/test-node.ts';

test('an undo names the rules that it would overwrite', async () => {
  const node = new ObservedNode();
  const version = await node.allow('10.0.0.1', '/a');
  await node.allow('10.0.0.1', '/b');
  await expect(node.write('POST', '/v1/undo', { version })).rejects.toThrow(
    'the rule list of 10.0.0.1 has changed',
  );
});

test('a condition on a branch holds after a large write to another branch', async () => {
  const node = new ObservedNode();
  const version = await node.write('PUT', '/v1/data', { app: { a: '1', b: '2' } });
  const large = await node.write('PUT', `/v1/data/${'x'.repeat(1000)}`, Array(1100).fill(1));
  const put = async (path: string, since: number, body: unknown = '3') => {
    const headers = { ...JSON_TYPE, 'if-match': `"${since}.json"` };
    return (await (await node.manage('PUT', `/v1/data${path}`, body, { headers })).json()) as object;
  };
  expect(await put('/app', version, { b: '3' })).toMatchObject({ code: 200 });
  expect(await put('/app/a', version)).toMatchObject({ code: 200 });
  const changed = { code: 412, message: expect.stringContaining('does not exist, has changed after') };
  for (const [path, since] of [
    ['/app/a', version],
    ['/missing', version],
    ['/app', large],
  ] as const)
    expect(await put(path, since)).toMatchObject(changed);
});
