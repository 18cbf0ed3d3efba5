import { rmSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { projectFolder, runIn } from '../harness/checkout.ts';
import { ROOT } from '../runner/parts.ts';
import { LINUX_ONLY } from '../runner/skips.ts';

let folder: string;

/** Compares an archive with a stand-in for the official downloads. `change` is a command that runs before the comparison. */
function compare(shipped: string, change = ''): Promise<string> {
  const [official, own] = ['node-v1.2.3-linux-x64', 'metad-1.0.0-linux-x64'];
  const script = `
    mkdir -p v1.2.3/${official}/bin ${own}/lib
    (cd v1.2.3; echo official > ${official}/bin/node; tar -cJf ${official}.tar.xz ${official}; sha256sum *.xz > SHASUMS256.txt)
    echo '{"components":[{"name":"node","version":"1.2.3"}]}' > ${own}/sbom.cdx.json
    echo ${shipped} > ${own}/lib/node; tar -cJf ${own}.tar.xz ${own}
    ${change}
    bash "$ROOT/.ci/compare-node" ${own}.tar.xz`;
  return runIn(folder, script, { ROOT, NODEJS_DOWNLOADS: `file://${folder}` });
}

describe('.ci/compare-node', LINUX_ONLY, () => {
  beforeEach(() => {
    folder = projectFolder();
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  test('accepts the official Node.js', async () => {
    expect(await compare('official')).toContain('contains the official node-v1.2.3-linux-x64');
  });

  test('refuses another Node.js', async () => {
    await expect(compare('modified')).rejects.toThrow('differs from node-v1.2.3-linux-x64');
  });

  test('refuses a download with a wrong checksum', async () => {
    await expect(compare('official', 'echo >> v1.2.3/*.xz')).rejects.toThrow('did NOT match');
  });
});
