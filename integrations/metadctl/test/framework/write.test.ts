import { MetadError } from '@metad/metad-api/client';
import { expect, test } from 'vitest';
import type { ManageSession } from '../../src/framework/manage-command.ts';
import { type SingleWrite, write, writeRetrying } from '../../src/framework/write.ts';

const SESSION = { signal: new AbortController().signal, output: 'json' } as ManageSession;

function failing(mayHaveApplied: boolean): SingleWrite {
  const error = new MetadError('preconditionFailed', 'a condition has failed', {
    status: 412,
    mayHaveApplied,
  });
  return {
    differences: [{ kind: 'value', place: '/a', from: null, to: '1' }],
    preview: async () => ({ changes: [], warnings: [] }),
    send: () => Promise.reject(error),
  } as unknown as SingleWrite;
}

test('a failed condition means that nothing was written', async () => {
  await expect(write(failing(false), {}, SESSION)).rejects.toThrow('nothing was written');
});

test('a failed condition after a lost response leaves the outcome unknown', async () => {
  const unknown = { message: expect.stringContaining('the outcome is unknown'), exitCode: 5 };
  await expect(write(failing(true), {}, SESSION)).rejects.toMatchObject(unknown);
  await expect(writeRetrying(async () => failing(true), {}, SESSION)).rejects.toMatchObject(unknown);
});
