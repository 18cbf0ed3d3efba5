import { randomBytes, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import { issueAuthority, issueNode } from '../../../common/certificates/issue.ts';
import type { Credentials } from '../../../common/certificates/sign.ts';
import { writeDurably } from '../../../common/files/text-file.ts';
import { readUserText } from '../../../common/files/user-file.ts';
import { reasonOf } from '../../../common/process/reason.ts';
import { CommandError, conflict } from '../framework/command-error.ts';
import { AUTHORITY_DAYS, DEFAULT_DAYS } from '../setup/cert.ts';
import { filesOf, readAuthority } from '../setup/cert-files.ts';
import { type ClusterRecord, type RecordedNode, writeRecord } from '../setup/cluster-record.ts';
import { PRIVATE, writeIfMissing } from './new-file.ts';
import { formatNodeFile, MAX_NODE_FILE_BYTES, type NodeFile, readNodeFile } from './node-file.ts';
import { settingsOf } from './node-settings.ts';

const TOKENS = ['cluster-token', 'manage-token'] as const;

/**
 * The operator's directory of a cluster, by default `pki`. Its files have the names that `metadctl cert` gives them, so the
 * runbooks work on it. A key is made only if it is missing, so each method can be repeated after a crash.
 */
export class KeyDirectory {
  /** Absolute. */
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  get authorityFile(): string {
    return join(this.path, 'ca.crt');
  }

  get tokenFile(): string {
    return join(this.path, 'manage-token');
  }

  get hasTokens(): boolean {
    return TOKENS.some((name) => existsSync(join(this.path, name)));
  }

  fileOf({ id }: RecordedNode): string {
    return join(this.path, `setup-${id}.yaml`);
  }

  /** The ids that have a certificate here, including those of nodes that have left. */
  usedIds(): number[] {
    return readdirSync(this.path).flatMap(
      (name) => /^node-(\d+)\.crt$/.exec(name)?.slice(1).map(Number) ?? [],
    );
  }

  save(record: ClusterRecord): void {
    this.#writing(() => mkdirSync(this.path, { recursive: true, mode: 0o700 }));
    writeRecord(this.path, record);
  }

  /** Makes the authority and the tokens of a new cluster. */
  async makeSharedKeys(): Promise<void> {
    await this.#makePair('ca', () => issueAuthority({ name: 'metad CA', days: AUTHORITY_DAYS }));
    for (const name of TOKENS)
      writeIfMissing(join(this.path, name), `${randomBytes(32).toString('hex')}\n`, PRIVATE);
  }

  /**
   * Makes the certificate and the file of a node. A file that exists keeps its settings. Its other parts are copies, which
   * follow a renewed certificate or token.
   */
  async makeNodeFile(node: RecordedNode, record: ClusterRecord): Promise<NodeFile> {
    const name = `node-${node.id}`;
    await this.#makePair(name, () =>
      issueNode(readAuthority(this.path), {
        id: nodeId(node.id),
        addresses: [node.address],
        days: DEFAULT_DAYS,
      }),
    );
    this.#expectAddress(`${name}.crt`, node);
    const path = this.fileOf(node);
    const { cluster } = record;
    const names = [...TOKENS, 'ca.crt', `${name}.crt`, `${name}.key`];
    const file = {
      ...(cluster !== undefined && { cluster }),
      settings: existsSync(path)
        ? readNodeFile(path).settings
        : settingsOf(node, cluster === undefined ? record.nodes : null),
      files: Object.fromEntries(names.map((one) => [one, this.#read(one)])),
    };
    this.#writing(() => writeDurably(path, formatNodeFile(file)));
    return file;
  }

  /**
   * Makes a certificate and its key, unless the certificate exists. Both go into one file first, so that a crash leaves no
   * key without its certificate.
   */
  async #makePair(name: string, issue: () => Promise<Credentials>): Promise<void> {
    const files = filesOf(this.path, name);
    const both = join(this.path, `${name}.new`);
    if (!existsSync(files.certificate)) {
      if (existsSync(files.key) && !existsSync(both))
        throw new CommandError(
          `${files.certificate} is missing beside its key; put it back, or move the key away`,
        );
      const made = await issue();
      writeIfMissing(
        both,
        `${made.key.export({ type: 'pkcs8', format: 'pem' })}${made.certificate}`,
        PRIVATE,
      );
      const [key = '', certificate = ''] = this.#read(`${name}.new`).split(/(?=-----BEGIN CERTIFICATE)/);
      writeIfMissing(files.key, key, PRIVATE);
      writeIfMissing(files.certificate, certificate, { mode: 0o644 });
    }
    this.#writing(() => rmSync(both, { force: true }));
  }

  #expectAddress(name: string, { id, address }: RecordedNode): void {
    let certificate: X509Certificate;
    try {
      certificate = new X509Certificate(this.#read(name));
    } catch (error) {
      throw new CommandError(`cannot use ${join(this.path, name)}: ${reasonOf(error)}`);
    }
    if (isIP(address) === 0 ? certificate.checkHost(address) : certificate.checkIP(address)) return;
    throw conflict(
      `${join(this.path, name)} is not for ${address}; to replace it, run ` +
        `metadctl cert node --dir ${this.path} --id ${id} --address ${address} --force`,
    );
  }

  #read(name: string): string {
    return readUserText(join(this.path, name), MAX_NODE_FILE_BYTES);
  }

  #writing(write: () => void): void {
    try {
      write();
    } catch (error) {
      throw new CommandError(`cannot write in ${this.path}: ${reasonOf(error)}`);
    }
  }
}
