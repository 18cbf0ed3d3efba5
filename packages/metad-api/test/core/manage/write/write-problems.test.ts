import { expect, test } from 'vitest';
import { ObservedNode } from '../../../support/observed-nodes.ts';

test('an undo names the rules that it would overwrite', async () => {
  const node = new ObservedNode();
  const version = await node.allow('10.0.0.1', '/a');
  await node.allow('10.0.0.1', '/b');
  await expect(node.write('POST', '/v1/undo', { version })).rejects.toThrow(
    'the rule list of 10.0.0.1 has changed',
  );
});
