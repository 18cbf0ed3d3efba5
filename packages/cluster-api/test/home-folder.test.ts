import { expect, test, vi } from 'vitest';
import { absolutePath } from '../src/base/config/values.ts';
import { ContextFile } from '../src/metadctl/command/context-file.ts';

vi.mock('node:os', async (original) => ({
  ...(await original()),
  homedir() {
    throw new Error('A system error occurred: uv_os_homedir returned ENOENT');
  },
}));

test('a user without a home folder has no contexts, and no files there', () => {
  vi.stubEnv('METADCTL_CONFIG', '');
  expect(new ContextFile()).toMatchObject({ path: '/nonexistent/.config/metadctl.yaml', current: null });
  expect(absolutePath('~/token')).toBe('/nonexistent/token');
  vi.unstubAllEnvs();
});
