import type { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { NodeId } from '@metad/raft-core';
import { issueAuthority, issueClient, issueNode, issueServer } from '../certificates/issue.ts';
import type { Credentials } from '../certificates/sign.ts';
import { type CredentialFiles, filesOf, readAuthority, writeCredentials } from './cert-files.ts';

// The actions of the `metadctl cert` commands. cert.ts declares the commands, and loads this file
// only when one of them runs.

interface CommonFlags {
  readonly dir: string;
  readonly force?: true;
}

export interface AuthorityFlags extends CommonFlags {
  readonly name: string;
  readonly days: number;
}

export interface NodeFlags extends CommonFlags {
  readonly id: NodeId;
  readonly address: readonly string[];
  readonly days?: number;
}

export type LearnerFlags = Omit<NodeFlags, 'id'>;

export interface ClientFlags extends CommonFlags {
  readonly name: string;
  readonly days: number;
}

type Print = (text: string) => void;

/** Creates a certificate authority. Throws a CommandError on failure, like the other functions in this file. */
export async function makeAuthority(flags: AuthorityFlags, print: Print): Promise<void> {
  const files = filesOf(flags.dir, 'ca');
  const { certificate, key } = await issueAuthority(flags);
  writeCredentials({ certificate, key }, files, {
    replaces: flags.force ?? false,
    advice:
      'create a new authority in another directory (--dir). If you replace this one (--force), the certificates that it has signed are not trusted any more',
  });
  print(`${written(files)}\nThe certificate expires on ${dateOf(certificate)}.`);
  print(`In metad.yaml of every node:\n  tls_ca: ${files.certificate}`);
  print(
    'Nodes need only ca.crt. Keep ca.key secret: whoever has it can issue certificates that every node trusts.',
  );
}

export async function makeNode(flags: NodeFlags, print: Print): Promise<void> {
  const authority = readAuthority(flags.dir);
  const node = await issueNode(authority, { id: flags.id, addresses: flags.address, days: flags.days });
  const name = `node-${flags.id}`;
  const isRenewal = existsSync(filesOf(flags.dir, name).certificate);
  const files = save(node, name, { authority, flags, print });
  if (isRenewal) {
    print(`Put both files in place of the old ones on node ${flags.id}. It loads them without a restart.`);
    print('To renew and install certificates in one step, use metadctl cluster renew.');
    return;
  }
  print(`In metad.yaml of node ${flags.id}, with the paths on its machine:
  tls_cert: ${files.certificate}
  tls_key: ${files.key}
  tls_ca: ${filesOf(flags.dir, 'ca').certificate}`);
}

/** The certificate identifies neither a node nor a client, so its holder can't use it to join or to log in. */
export async function makeLearner(flags: LearnerFlags, print: Print): Promise<void> {
  const authority = readAuthority(flags.dir);
  const learner = await issueServer(authority, { addresses: flags.address, days: flags.days });
  const files = save(learner, `learner-${flags.address[0]}`, { authority, flags, print });
  print(`In metad.yaml of the learner, with the paths on its machine:
  tls_manage_cert: ${files.certificate}
  tls_manage_key: ${files.key}`);
}

export async function makeClient(flags: ClientFlags, print: Print): Promise<void> {
  const authority = readAuthority(flags.dir);
  const files = save(await issueClient(authority, flags), flags.name, { authority, flags, print });
  print(`For example:
  curl --cert ${files.certificate} --key ${files.key} --cacert ${filesOf(flags.dir, 'ca').certificate} https://HOST:PORT/`);
}

/** Writes a signed certificate and its key, and prints when the certificate expires. */
function save(
  credentials: Credentials,
  name: string,
  options: { readonly authority: Credentials; readonly flags: CommonFlags; readonly print: Print },
): CredentialFiles {
  const { authority, flags, print } = options;
  const files = filesOf(flags.dir, name);
  writeCredentials(credentials, files, {
    replaces: flags.force ?? false,
    advice: 'replace it with --force, or choose another directory (--dir)',
  });
  const isCutShort = credentials.certificate.validTo === authority.certificate.validTo;
  const reason = isCutShort ? ', together with its certificate authority' : '';
  print(`${written(files)}\nThe certificate expires on ${dateOf(credentials.certificate)}${reason}.`);
  return files;
}

function written({ certificate, key }: CredentialFiles): string {
  return `wrote ${certificate} and ${key}`;
}

function dateOf({ validToDate }: X509Certificate): string {
  return validToDate.toISOString().slice(0, 10);
}
