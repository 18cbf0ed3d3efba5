import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ARCHITECTURES, VERSION } from '../../release/workspace.mjs';
import { cloneInto, projectFolder, runIn } from '../harness/checkout.ts';
import { RELEASE } from './shell.ts';

test('a later build in another folder has the same checksums', async () => {
  const folder = projectFolder();
  onTestFinished(() => rmSync(folder, { recursive: true }));
  await cloneInto(folder);
  const built = Object.keys(ARCHITECTURES).filter((arch) =>
    existsSync(join(RELEASE, `metad-${VERSION}-linux-${arch}.tar.xz`)),
  );
  const elsewhere = { NODE_ENV: 'development', TZ: 'Pacific/Auckland', TMPDIR: '/var/tmp' };
  await runIn(folder, `umask 077; npm run release -- ${built.join(' ')}`, elsewhere);
  const checksumsIn = (dir: string): string => readFileSync(join(dir, 'SHA256SUMS'), 'utf8');
  expect(checksumsIn(RELEASE)).toContain('.deb\n');
  expect(checksumsIn(join(folder, 'dist/release'))).toBe(checksumsIn(RELEASE));
});
