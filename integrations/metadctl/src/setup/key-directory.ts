import { createPrivateKey, type KeyObject, randomBytes, X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { isIP } from 'node:net';
import { join, relative } from 'node:path';
import {
  isSignedBy,
  namesHost,
  readCertificates,
  readUserText,
  unlessFailed,
} from '@metad/cluster-api/internal';
import { createDirectory, removeDurably, writeDurably } from '@metad/kv-store/internal';
import { nodeId } from '@metad/raft-core';
import { AUTHORITY_DAYS, hostAddress } from '../access/cert.ts';
import { readAuthority } from '../access/cert-files.ts';
import {
  type ClusterRecord,
  type Holder,
  isInvited,
  RECORD_FILE,
  type RecordedNode,
  writeRecord,
} from '../access/cluster-record.ts';
import { issueAuthority, issueNode, issueServer } from '../certificates/issue.ts';
import { CommandError, conflict, failingAs } from '../framework/command-error.ts';
import { PRIVATE, writeIfMissing } from './new-file.ts';
import { formatNodeFile, MAX_NODE_FILE_BYTES, type NodeFile, readNodeFile } from './node-file.ts';
import { movedSettings, settingsOf, withSettings } from './node-settings.ts';

const TOKENS = ['cluster-token', 'manage-token'] as const;
/** A certificate that expires within this time is not installed on a machine. */
const MIN_REST_MS = 30 * 86_400_000;

interface Pair {
  readonly certificate: string;
  readonly key: string;
}

/**
 * The operator's directory of a cluster, by default `pki`. Its files have the names that `metadctl cert` gives them, so
 * the runbooks work on it. A key is generated only if it is missing, so each method can be repeated after a crash.
 */
export class KeyDirectory {
  /** Absolute. */
  readonly path: string;
  /** During {@link tentatively}: the former text of each file that it has written. Null if there was none. */
  #former: Map<string, string | null> | undefined;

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

  /** The key of each learner that there ever was, by its address. */
  learnerKeys(): Map<string, string> {
    const found = existsSync(this.path)
      ? readdirSync(this.path).map((name) => /^learner-(.+)\.key$/.exec(name))
      : [];
    return new Map(found.flatMap((match) => (match?.[1] ? [[match[1], this.read(match[0])]] : [])));
  }

  /** The address under which a learner's private key is here. An untrusted learner can fake its settings, but not that key. */
  addressOfLearner(key: string): string | undefined {
    const keysAt = (address: string) => [`learner-${address}.key`, replacedKeyOf({ address })];
    const isKey = (name: string) => this.has(name) && this.read(name).trim() === key.trim();
    return [...this.learnerKeys().keys()].find((address) => keysAt(address).some(isKey));
  }

  /** Call this once the holder's machine has its current key. */
  forgetReplacedKey(holder: Holder): void {
    if (isInvited(holder) && this.has(replacedKeyOf(holder)))
      this.#writing(() => removeDurably(this.#pathToChange(replacedKeyOf(holder))));
  }

  /** Whether a certificate has its key, is of this CA and not of one from before a rotation, and has not expired. */
  accepts({ certificate, key }: Pair): boolean {
    const found = unlessFailed(() => new X509Certificate(certificate));
    return (
      found !== undefined &&
      unlessFailed(() => found.checkPrivateKey(createPrivateKey(key))) === true &&
      this.authorities().some((authority) => isSignedBy(found, authority)) &&
      found.validToDate.getTime() > Date.now()
    );
  }

  /** Takes the certificate that a machine has, if it is valid. */
  adopt(holder: Holder, pair: Pair): void {
    if (!this.accepts(pair)) return;
    this.write(`${nameOf(holder)}.key`, pair.key);
    this.write(`${nameOf(holder)}.crt`, pair.certificate);
  }

  /** Writes the record, and the members' addresses in their files. */
  save(record: ClusterRecord): void {
    createDirectory(this.path, 'the key directory');
    this.#pathToChange(RECORD_FILE);
    writeRecord(this.path, record);
    for (const node of record.cluster === undefined ? [] : record.nodes) {
      if (!existsSync(this.fileOf(node))) continue;
      const file = readNodeFile(this.fileOf(node));
      const settings = movedSettings(file.settings, node, record);
      if (settings !== file.settings)
        this.write(`setup-${node.id}.yaml`, formatNodeFile({ ...file, settings }));
    }
  }

  /** Runs the checks of a command, which need keys and files. If they fail, it undoes their changes, and no others. */
  async tentatively<T>(check: () => Promise<T>): Promise<T> {
    const existed = existsSync(this.path);
    this.#former = new Map();
    try {
      return await check();
    } catch (error) {
      for (const [name, text] of [...this.#former].reverse())
        if (text === null) rmSync(join(this.path, name), { force: true });
        else if (!this.has(name) || this.read(name) !== text) this.write(name, text);
      if (!existed) unlessFailed(() => rmdirSync(this.path));
      throw error;
    } finally {
      this.#former = undefined;
    }
  }

  #pathToChange(name: string): string {
    if (this.#former?.has(name) === false) this.#former.set(name, this.has(name) ? this.read(name) : null);
    return join(this.path, name);
  }

  /**
   * Issues a new certificate if `renewal` is given, or if the current one does not fit the holder's address or expires
   * soon. It keeps the names and the key, so a machine can swap the certificate in one step. It also keeps the names of
   * `inUse`, the machine's own pair, if this CA has signed that certificate. After a rotation of the CA, a learner gets a
   * new key, because the theft of its key may be the reason for the rotation.
   */
  async certify(
    holder: Holder,
    renewal?: { readonly days?: number | undefined; readonly inUse?: Pair },
  ): Promise<void> {
    const name = nameOf(holder);
    const [present, key] = [this.certificateOf(holder), this.#keyOf(name)];
    const isGood =
      key !== undefined &&
      present !== undefined &&
      this.accepts(this.pairOf(holder)) &&
      namesHost(present, holder.address) &&
      present.validToDate.getTime() > Date.now() + (this.has('ca.key') ? MIN_REST_MS : 0);
    if (renewal !== undefined || !isGood) {
      if (!this.has('ca.key'))
        throw new CommandError(
          `${holder.address} needs a new certificate, but ${this.shown('ca.key')} is missing. Restore that file. ` +
            'If the file is lost, replace the CA as described in "CA rotation" (docs/operations/certificates.md). Until then, you can use only machines that already have a valid node certificate',
        );
      const own =
        renewal?.inUse && this.accepts(renewal.inUse)
          ? new X509Certificate(renewal.inUse.certificate)
          : undefined;
      const listed = [present, own].map((one) => one?.subjectAltName).join(', ');
      const names = [...new Set(listed.match(/(?<=(?:^|, )(?:DNS|IP Address):)[\w.:*-]+/g))];
      const addresses = [holder.address, ...names.map((one) => (isIP(one) === 6 ? hostAddress(one) : one))];
      const [authority] = this.authorities();
      const isRotated = isInvited(holder) && !(present && authority && isSignedBy(present, authority));
      const options = { addresses, key: isRotated ? undefined : key, days: renewal?.days };
      const made = await (isInvited(holder)
        ? issueServer(readAuthority(this.path), options)
        : issueNode(readAuthority(this.path), { ...options, id: nodeId(holder.id) }));
      // The old key identifies the learner's machine until that machine has the new key.
      if (isRotated && key !== undefined && !this.has(replacedKeyOf(holder)))
        this.write(replacedKeyOf(holder), this.read(`${name}.key`));
      if (options.key === undefined)
        this.write(`${name}.key`, String(made.key.export({ type: 'pkcs8', format: 'pem' })));
      this.write(`${name}.crt`, made.certificate.toString());
    }
  }

  pairOf(holder: Holder): Pair {
    return { certificate: this.read(`${nameOf(holder)}.crt`), key: this.read(`${nameOf(holder)}.key`) };
  }

  /** Undefined if it is missing or damaged. */
  certificateOf(holder: Holder): X509Certificate | undefined {
    return unlessFailed(() => new X509Certificate(this.read(`${nameOf(holder)}.crt`)));
  }

  /** The first is the one that signs. */
  authorities(): readonly X509Certificate[] {
    return readCertificates(this.read('ca.crt')).certificates;
  }

  #keyOf(name: string): KeyObject | undefined {
    return unlessFailed(() => createPrivateKey(readFileSync(join(this.path, `${name}.key`))));
  }

  async makeSharedKeys(): Promise<void> {
    if (!this.has('ca.crt')) await this.#makeAuthority();
    this.#writing(() => removeDurably(this.#pathToChange('ca.new')));
    for (const name of TOKENS)
      writeIfMissing(this.#pathToChange(name), `${randomBytes(32).toString('hex')}\n`, PRIVATE);
  }

  /**
   * Creates the certificate and the file of a node. A file that exists keeps its settings. Its other parts are copies,
   * which follow a renewed certificate or token.
   */
  async makeNodeFile(node: RecordedNode, record: ClusterRecord, listen?: string): Promise<NodeFile> {
    const name = `node-${node.id}`;
    if (!this.has(`${name}.crt`)) await this.certify(node);
    this.#expectAddress(`${name}.crt`, node);
    const path = this.fileOf(node);
    const { cluster } = record;
    const names = [...TOKENS, 'ca.crt', `${name}.crt`, `${name}.key`];
    const settings = existsSync(path) ? readNodeFile(path).settings : settingsOf(node, record);
    const file = {
      ...(cluster !== undefined && { cluster }),
      settings: listen === undefined ? settings : withSettings(settings, { listen: `"${listen}"` }),
      files: Object.fromEntries(names.map((one) => [one, this.read(one)])),
    };
    this.write(`setup-${node.id}.yaml`, formatNodeFile(file));
    return file;
  }

  /** The key and the certificate go into one file first, so that a crash leaves no key without its certificate. */
  async #makeAuthority(): Promise<void> {
    if (this.has('ca.key') && !this.has('ca.new'))
      throw new CommandError(
        `${this.authorityFile} is missing, but ca.key exists; restore the certificate, or move ca.key away to create a new CA`,
      );
    const made = await issueAuthority({ name: 'metad CA', days: AUTHORITY_DAYS });
    const both = `${made.key.export({ type: 'pkcs8', format: 'pem' })}${made.certificate}`;
    writeIfMissing(this.#pathToChange('ca.new'), both, PRIVATE);
    const [key = '', certificate = ''] = this.read('ca.new').split(/(?=-----BEGIN CERTIFICATE)/);
    writeIfMissing(this.#pathToChange('ca.key'), key, PRIVATE);
    writeIfMissing(this.#pathToChange('ca.crt'), certificate, { mode: 0o644 });
  }

  #expectAddress(name: string, { id, address }: RecordedNode): void {
    const certificate = failingAs(
      `cannot use ${join(this.path, name)}`,
      () => new X509Certificate(this.read(name)),
    );
    if (namesHost(certificate, address)) return;
    throw conflict(
      `${join(this.path, name)} is not valid for ${address}; to replace it, run ` +
        `metadctl cert node --dir ${this.path} --id ${id} --address ${address} --force`,
    );
  }

  has(name: string): boolean {
    return existsSync(join(this.path, name));
  }

  /** Replaces a file, which only this user can read. */
  write(name: string, text: string): void {
    this.#writing(() => writeDurably(this.#pathToChange(name), text));
  }

  /** The path of the directory or of a file in it, for a message: relative, if it is below the working directory. */
  shown(name = ''): string {
    const short = relative('.', join(this.path, name));
    return short === '' || short.startsWith('..') ? join(this.path, name) : short;
  }

  read(name: string): string {
    return readUserText(join(this.path, name), MAX_NODE_FILE_BYTES);
  }

  #writing(write: () => void): void {
    failingAs(`cannot write in ${this.path}`, write);
  }
}

export function lackOfKeys(path: string): CommandError {
  return new CommandError(
    `${path} contains no cluster keys; specify the key directory with --dir. A new node needs ca.key, cluster-token and manage-token ` +
      'from the directory pki that metadctl init created. A personal token is not enough',
  );
}

function nameOf(holder: Holder): string {
  return isInvited(holder) ? `learner-${holder.address}` : `node-${holder.id}`;
}

function replacedKeyOf({ address }: Pick<Holder, 'address'>): string {
  return `learner-${address}.key.replaced`;
}
