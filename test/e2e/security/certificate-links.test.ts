import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import { afterAll } from 'vitest';
import { issueAuthority, issueNode } from '../../../integrations/metadctl/src/certificates/issue.ts';
import { testAttacks } from './attacks.ts';

const directory = mkdtempSync(join(tmpdir(), 'metad-links-'));
afterAll(() => rmSync(directory, { recursive: true }));
const authority = await issueAuthority({ name: 'test', days: 1 });

function file(name: string, content: string): string {
  const path = join(directory, name);
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

async function flagsOf(id: number): Promise<string[]> {
  const { certificate, key } = await issueNode(authority, { id: nodeId(id), addresses: [], days: 1 });
  const pem = key.export({ type: 'pkcs8', format: 'pem' }).toString();
  return [
    ...['--tls_ca', file('ca.crt', authority.certificate.toString())],
    ...['--tls_cert', file(`${id}.crt`, certificate.toString()), '--tls_key', file(`${id}.key`, pem)],
    // The harness sends plain requests to the manage port.
    ...['--tls_manage', 'both'],
  ];
}

const flags = await Promise.all([1, 2, 3].map(flagsOf));
testAttacks((id) => flags[id - 1] ?? []);
