import { expect, test } from 'vitest';
import { exportTo } from '../../src/apply/export.ts';
import type { ManageSession } from '../../src/framework/manage-command.ts';

/** Without a client, an export that the check missed would fail before it writes a file. */
const NO_SESSION = {} as ManageSession;

test.for(['/', '//', '/dev/..'])('the root is refused as %s', async (folder) => {
  await expect(exportTo(folder, {}, NO_SESSION)).rejects.toThrow('is the root of the file system');
});
