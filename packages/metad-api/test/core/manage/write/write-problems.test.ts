import { expect, test } from 'vitest';
import { ObservedNode } from '../../../support/observed-nodes.ts';
import { JSON_TYPE, TestNode } from '../../../support/test-node.ts';

test('an undo names the rules that it would overwrite', async () => {
  const node = new ObservedNode();
  const version = await node.allow('10.0.0.1', '/a');
  await node.allow('10.0.0.1', '/b');
  await expect(node.write('POST', '/v1/undo', { version })).rejects.toThrow(
    'the rule list of 10.0.0.1 has changed',
  );
});

test('a condition on a branch that fails because of a large write to another branch gives that cause', async () => {
  const node = new TestNode();
  const version = await node.write('PUT', '/v1/data', { app: { a: '1', b: '2' } });
  const large = await node.write('PUT', `/v1/data/${'x'.repeat(1000)}`, Array(1100).fill(1));
  const put = async (path: string, since: number) => {
    const headers = { ...JSON_TYPE, 'if-match': `"${since}.json"` };
    return (await (await node.manage('PUT', `/v1/data${path}`, '3', { headers })).json()) as object;
  };
  expect(await put('/app', version)).toMatchObject({
    code: 412,
    message: `it is unknown whether /app has changed after version ${version}, because version ${large} changed too many values for the history to list them; read it again before you retry`,
  });
  // A single value does not depend on the history, and the other failures keep their cause.
  expect(await put('/app/a', version)).toMatchObject({ code: 200 });
  const changed = { code: 412, message: expect.stringContaining('does not exist, has changed after') };
  for (const [path, since] of [
    ['/app/a', version],
    ['/missing', version],
    ['/app', large],
  ] as const)
    expect(await put(path, since)).toMatchObject(changed);
});
