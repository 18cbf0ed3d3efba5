import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { nodeId } from '@metad/raft-core';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { clientUri, nodeUri } from '../../../../packages/cluster-api/src/certificates/names.ts';
import * as company from '../../../../packages/cluster-api/test/support/own-authority.ts';
import { buildProgram } from '../../src/program.ts';

const DAY_MS = 24 * 60 * 60_000;

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-cert-'));
});

afterEach(() => rmSync(dir, { recursive: true }));

/** Runs `metadctl cert …` and returns its output. */
async function cert(...args: readonly string[]): Promise<string> {
  const lines: string[] = [];
  const program = buildProgram({
    print: (text) => lines.push(text),
    interruption: () => new AbortController().signal,
  });
  // Commander prints an error before it throws it.
  const commands = program.commands.flatMap((command) => command.commands);
  for (const command of commands) command.configureOutput({ writeErr: () => undefined });
  await program.parseAsync(['cert', ...args], { from: 'user' });
  return lines.join('\n');
}

function certificate(name: string, from = dir): X509Certificate {
  return new X509Certificate(readFileSync(join(from, `${name}.crt`)));
}

function key(name: string, from = dir): ReturnType<typeof createPrivateKey> {
  return createPrivateKey(readFileSync(join(from, `${name}.key`)));
}

function daysLeft({ validToDate }: X509Certificate): number {
  return Math.round((validToDate.getTime() - Date.now()) / DAY_MS);
}

describe('the certificates', () => {
  test('of an authority', async () => {
    const output = await cert('ca', '--dir', dir, '--name', 'Zürich CA');
    const ca = certificate('ca');
    expect(ca.ca).toBe(true);
    expect(ca.subject).toBe('CN=Zürich CA');
    expect(ca.checkIssued(ca)).toBe(true);
    expect(ca.verify(ca.publicKey)).toBe(true);
    expect(ca.checkPrivateKey(key('ca'))).toBe(true);
    expect(daysLeft(ca)).toBe(3650);
    expect(output).toContain(`tls_ca: ${join(dir, 'ca.crt')}`);
  });

  test('of a learner, which can only serve', async () => {
    await cert('ca', '--dir', dir);
    const output = await cert('learner', '--dir', dir, '--address', '10.0.0.6,edge.example');
    const learner = certificate('learner-10.0.0.6');
    expect(learner.verify(certificate('ca').publicKey)).toBe(true);
    expect(learner.checkPrivateKey(key('learner-10.0.0.6'))).toBe(true);
    expect(learner.subjectAltName).toBe('IP Address:10.0.0.6, DNS:edge.example');
    expect(learner.keyUsage).toEqual(['1.3.6.1.5.5.7.3.1']);
    expect(output).toContain(`tls_manage_cert: ${join(dir, 'learner-10.0.0.6.crt')}`);
  });

  test('of a node', async () => {
    await cert('ca', '--dir', dir);
    const addresses = ['10.0.0.2,Node2.Example.', '--address', 'FD00:0::2,::ffff:10.0.0.3,localhost'];
    const output = await cert('node', '--dir', dir, '--id', '2', '--address', ...addresses);
    const [ca, node] = [certificate('ca'), certificate('node-2')];
    expect(node.checkIssued(ca)).toBe(true);
    expect(node.verify(ca.publicKey)).toBe(true);
    expect(node.checkPrivateKey(key('node-2'))).toBe(true);
    expect(node.ca).toBe(false);
    expect(node.subjectAltName?.split(', ')).toEqual([
      `URI:${nodeUri(nodeId(2))}`,
      'IP Address:10.0.0.2',
      'DNS:node2.example',
      'IP Address:FD00:0:0:0:0:0:0:2',
      'IP Address:0:0:0:0:0:FFFF:A00:3',
      'DNS:localhost',
      'IP Address:127.0.0.1',
      'IP Address:0:0:0:0:0:0:0:1',
    ]);
    expect(node.keyUsage).toEqual(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
    expect(node.validTo).toBe(certificate('ca').validTo);
    expect(node.validFromDate.getTime()).toBeLessThan(Date.now() - 4 * 60_000);
    for (const setting of ['tls_cert: ', 'tls_key: ', 'tls_ca: ']) expect(output).toContain(setting + dir);
    expect(output).toContain(node.validToDate.toISOString().slice(0, 10));
  });

  test('of a client', async () => {
    await cert('ca', '--dir', dir);
    await cert('client', '--dir', dir, '--name', 'ops', '--days', '7');
    const client = certificate('ops');
    expect(client.checkIssued(certificate('ca'))).toBe(true);
    expect(client.subject).toBe('CN=ops');
    expect(client.subjectAltName).toBe(`URI:${clientUri('ops')}`);
    expect(client.keyUsage).toEqual(['1.3.6.1.5.5.7.3.2']);
    expect(daysLeft(client)).toBe(7);
  });

  test.for(['#1', 'a, O=b+c', 'the "new" one', 'a\\0a'])('keep the name %s as text', async (name) => {
    await cert('ca', '--dir', dir, '--name', name);
    expect(certificate('ca').toLegacyObject().subject).toEqual({ CN: name });
  });

  test.for(['P-384', 'P-521', 'secp256k1', 'brainpoolP384r1'])('of an authority on %s', async (curve) => {
    const { files } = await company.authority('company', null, { curve });
    writeFileSync(join(dir, 'ca.crt'), files.cert);
    writeFileSync(join(dir, 'ca.key'), files.key);
    await cert('client', '--dir', dir, '--name', 'ops');
    expect(certificate('ops').checkIssued(certificate('ca'))).toBe(true);
    expect(certificate('ops').verify(certificate('ca').publicKey)).toBe(true);
  });

  test('have random serial numbers', async () => {
    await cert('ca', '--dir', dir);
    for (const name of ['a', 'b']) await cert('client', '--dir', dir, '--name', name);
    const serials = ['ca', 'a', 'b'].map((name) => certificate(name).serialNumber);
    expect(new Set(serials).size).toBe(3);
    for (const serial of serials) expect(serial).toMatch(/^01[0-9A-F]{32}$/);
  });

  test('do not outlive their authority', async () => {
    await cert('ca', '--dir', dir, '--days', '30');
    const output = await cert('client', '--dir', dir, '--name', 'ops');
    expect(certificate('ops').validTo).toBe(certificate('ca').validTo);
    expect(output).toContain('together with its certificate authority');
  });

  test('may last beyond 2050, when dates have another form', async () => {
    await cert('ca', '--dir', dir, '--days', '36500');
    expect(daysLeft(certificate('ca'))).toBe(36_500);
  });
});

interface Side {
  readonly name: string;
  /** Where its certificate is. */
  readonly from?: string;
  /** Files with the authorities that it trusts. */
  readonly trusts?: readonly string[];
}

function tlsOptions({ name, from = dir, trusts = [join(dir, 'ca.crt')] }: Side) {
  return {
    cert: readFileSync(join(from, `${name}.crt`)),
    key: readFileSync(join(from, `${name}.key`)),
    // One text, as in the file of tls_ca.
    ca: trusts.map((file) => readFileSync(file, 'utf8')).join(''),
    minVersion: 'TLSv1.3' as const,
  };
}

/** Connects two sides that both show and check a certificate; returns the names that each has seen of the other. */
async function meet(server: Side, client: Side): Promise<{ server?: string; client?: string }> {
  const listener = createServer({ ...tlsOptions(server), requestCert: true, rejectUnauthorized: true });
  onTestFinished(() => {
    listener.close();
  });
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  const { port } = listener.address() as AddressInfo;
  const accepted = new Promise<TLSSocket>((resolve, reject) => {
    listener.once('secureConnection', resolve).once('tlsClientError', reject);
  });
  const socket = connect({ ...tlsOptions(client), host: '127.0.0.1', port });
  const connected = new Promise<void>((resolve, reject) => {
    socket.once('secureConnect', resolve).once('error', reject);
  });
  try {
    const [peer] = await Promise.all([accepted, connected]);
    expect(socket.getProtocol()).toBe('TLSv1.3');
    const names = {
      server: socket.getPeerX509Certificate()?.subjectAltName?.split(', ')[0],
      client: peer.getPeerX509Certificate()?.subjectAltName?.split(', ')[0],
    };
    peer.destroy();
    return names as { server?: string; client?: string };
  } finally {
    socket.destroy();
  }
}

describe('TLS connections', () => {
  beforeEach(async () => {
    await cert('ca', '--dir', dir);
    for (const id of ['1', '2']) await cert('node', '--dir', dir, '--id', id, '--address', `10.0.0.${id}`);
    await cert('client', '--dir', dir, '--name', 'ops');
  });

  test('connect two nodes, and a client with a node', async () => {
    const node = `URI:${nodeUri(nodeId(1))}`;
    expect(await meet({ name: 'node-1' }, { name: 'node-2' })).toEqual({
      server: node,
      client: `URI:${nodeUri(nodeId(2))}`,
    });
    expect(await meet({ name: 'node-1' }, { name: 'ops' })).toEqual({
      server: node,
      client: `URI:${clientUri('ops')}`,
    });
  });

  test('refuse a client that acts as a server', async () => {
    await expect(meet({ name: 'ops' }, { name: 'node-1' })).rejects.toMatchObject({
      code: 'INVALID_PURPOSE',
    });
  });

  test('survive the change to another authority, step by step', async () => {
    const next = join(dir, 'next');
    await cert('ca', '--dir', next);
    for (const id of ['1', '2']) await cert('node', '--dir', next, '--id', id, '--address', `10.0.0.${id}`);
    const both = [join(dir, 'ca.crt'), join(next, 'ca.crt')];
    const steps = [
      { trusts: both.slice(0, 1) },
      { trusts: both },
      { trusts: both, from: next },
      { trusts: both.slice(1), from: next },
    ];
    for (const [i, step] of steps.entries()) {
      const earlier = steps[Math.max(0, i - 1)];
      await meet({ name: 'node-1', ...step }, { name: 'node-2', ...earlier });
      await meet({ name: 'node-1', ...earlier }, { name: 'node-2', ...step });
    }
    await expect(
      meet({ name: 'node-1', ...steps[0] }, { name: 'node-2', ...steps[3] }),
    ).rejects.toMatchObject({ code: 'SELF_SIGNED_CERT_IN_CHAIN' });
  });
});

describe('the files', () => {
  test('are for the owner only if they hold keys, whatever the umask is', async () => {
    const umask = process.umask(0);
    onTestFinished(() => {
      process.umask(umask);
    });
    await cert('ca', '--dir', join(dir, 'open'));
    process.umask(0o077);
    await cert('ca', '--dir', join(dir, 'closed'));
    for (const folder of ['open', 'closed']) {
      expect(readdirSync(join(dir, folder)).sort()).toEqual(['ca.crt', 'ca.key']);
      expect(statSync(join(dir, folder, 'ca.key')).mode & 0o777).toBe(0o600);
      expect(statSync(join(dir, folder, 'ca.crt')).mode & 0o777).toBe(0o644);
    }
    expect(readFileSync(join(dir, 'open/ca.key'), 'utf8')).toMatch(/^-----BEGIN PRIVATE KEY-----\n/);
  });

  test('are replaced only with --force', async () => {
    await cert('ca', '--dir', dir);
    const before = readFileSync(join(dir, 'ca.key'), 'utf8');
    await expect(cert('ca', '--dir', dir)).rejects.toThrow(
      /ca\.crt exists: create a new authority in another/,
    );
    rmSync(join(dir, 'ca.crt'));
    await expect(cert('ca', '--dir', dir)).rejects.toThrow(/ca\.key exists/);
    expect(readFileSync(join(dir, 'ca.key'), 'utf8')).toBe(before);
    await cert('ca', '--dir', dir, '--force');
    expect(certificate('ca').checkPrivateKey(key('ca'))).toBe(true);
    expect(readFileSync(join(dir, 'ca.key'), 'utf8')).not.toBe(before);

    const node = ['node', '--dir', dir, '--id', '1', '--address', 'a'];
    await cert(...node);
    await expect(cert(...node)).rejects.toThrow(/node-1\.crt exists: replace it with --force/);
    expect(await cert(...node, '--force')).toMatch(
      /in place of the old ones on node 1\. .*\n.*use metadctl cluster renew/,
    );
    expect(certificate('node-1').checkPrivateKey(key('node-1'))).toBe(true);
    expect(readdirSync(dir).sort()).toEqual(['ca.crt', 'ca.key', 'node-1.crt', 'node-1.key']);
  });

  test('of two commands at once do not mix', async () => {
    writeFileSync(join(dir, 'ca.key.part'), '');
    await expect(cert('ca', '--dir', dir, '--force')).rejects.toThrow(
      /ca\.key\.part exists: another command/,
    );
    expect(readdirSync(dir)).toEqual(['ca.key.part']);
  });

  test('of an authority must belong together', async () => {
    const client = ['client', '--dir', dir, '--name', 'ops'];
    await expect(cert(...client)).rejects.toThrow(/ca\.crt is missing: .*"metadctl cert ca"/);
    await cert('ca', '--dir', dir);
    await cert(...client);
    const [authority, own] = ['ca', 'ops'].map((name) => readFileSync(join(dir, `${name}.key`)));
    writeFileSync(join(dir, 'ca.key'), own ?? '');
    await expect(cert(...client, '--force')).rejects.toThrow(/ca\.key is not the key of .*ca\.crt$/);
    writeFileSync(join(dir, 'ca.key'), 'nonsense');
    await expect(cert(...client, '--force')).rejects.toThrow(/cannot read .*ca\.key: /);
    writeFileSync(join(dir, 'ca.key'), authority ?? '');
    writeFileSync(join(dir, 'ca.crt'), readFileSync(join(dir, 'ops.crt')));
    await expect(cert(...client, '--force')).rejects.toThrow(/ca\.crt is not a certificate authority$/);
  });
});

test.each([
  ['ca --days 0', "'0' is invalid. expected an integer from 1 to 36500"],
  ['ca --days 1y', "'1y' is invalid"],
  ['ca --name=', "'' is invalid. expected a name of 1 to 64"],
  [`ca --name ${'x'.repeat(65)}`, 'expected a name of 1 to 64'],
  ['node --address a', "'--id <id>' not specified"],
  ['node --id 2', "'--address <hosts>' not specified"],
  ['node --id two --address a', "'two' is invalid. expected a positive integer"],
  ['node --id 2 --address a,10.0.0.2:21001', '"10.0.0.2:21001" is neither an IP address nor a host name'],
  ['node --id 2 --address fe80::1%eth0', '"fe80::1%eth0" is neither'],
  ['node --id 2 --address *.example', '"*.example" is neither'],
  ['node --id 2 --address 10.0.0', '"10.0.0" is neither'],
  ['node --id 2 --address a,', '"" is neither'],
  ['node --id 2 --address 0.0.0.0', '"0.0.0.0" is a wildcard'],
  ['client', "'--name <name>' not specified"],
  ['client --name ../ops', "'../ops' is invalid. expected 1 to 64 letters"],
  ['client --name Node-1', "'Node-1' is invalid. expected another name"],
])('cert %s is refused', async (command, message) => {
  await expect(cert(...command.split(' '), '--dir', dir)).rejects.toThrow(message);
  expect(readdirSync(dir)).toEqual([]);
});
