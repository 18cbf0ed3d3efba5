import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { noCloudFiles } from '../../../../src/vm/boot-files/views/nocloud.ts';

const SORTED = `cluster:\n  ca: ${'A'.repeat(8000)}\nversion: v1alpha1\n`;
const HEREDOC = 'cat <<END\napiVersion: v1alpha1\nEND\n';

test.for<[string, string | Buffer, string]>([
  ['Talos with quoted keys', '"version": "v1alpha1"\n', 'version: 1\n'],
  ['Talos with sorted keys', SORTED, 'version: 1\n'],
  ['Talos in gzip', gzipSync(SORTED), 'version: 1\n'],
  ['Talos as JSON', '{"cluster":{},"version":"v1alpha1"}', 'version: 1\n'],
  ['a script with a line of Talos', `#!/bin/sh\n${HEREDOC}`, ''],
  ['MIME with a line of Talos', `MIME-Version: 1.0\n\n#!/bin/sh\n${HEREDOC}`, ''],
  ['cloud-config in gzip', gzipSync('#cloud-config\n'), ''],
])('the default network-config for %s', ([, userData, expected]) => {
  const file = (name: string) => (name === 'user-data' ? Buffer.from(userData) : undefined);
  const entry = noCloudFiles({ metaData: new Map(), host: null, file }).get('network-config');
  expect(typeof entry === 'function' && entry()).toBe(expected);
});
