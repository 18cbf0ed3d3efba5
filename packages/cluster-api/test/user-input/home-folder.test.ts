import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ContextFile } from '../../../../integrations/metadctl/src/framework/context-file.ts';
import { absolutePath } from '../../src/user-input/values.ts';

test('a user without a home folder has no contexts, and no files there', () => {
  const homedir = vi.spyOn(os, 'homedir').mockImplementation(() => {
    throw new Error('A system error occurred: uv_os_homedir returned ENOENT');
  });
  syncBuiltinESMExports();
  vi.stubEnv('METADCTL_CONFIG', '');
  onTestFinished(() => {
    homedir.mockRestore();
    syncBuiltinESMExports();
    vi.unstubAllEnvs();
  });
  expect(new ContextFile()).toMatchObject({ path: '/nonexistent/.config/metadctl.yaml', current: null });
  expect(absolutePath('~/token')).toBe('/nonexistent/token');
});
