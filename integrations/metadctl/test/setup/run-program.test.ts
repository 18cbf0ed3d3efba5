import { createReadStream } from 'node:fs';
import { expect, test } from 'vitest';
import { run } from '../../src/setup/run-program.ts';

test('an input that cannot be read does not pass for an empty one', async () => {
  const input = createReadStream(`${import.meta.filename}.missing`);
  await expect(run('cat', [], { signal: new AbortController().signal, input })).rejects.toThrow(
    /cannot run cat: .*no such file/,
  );
});
