// The earlier names of renamed commands, and the commands of metadctl 0.1.0, which use the cluster port. They are hidden
// from the help, and stay for existing scripts.

import type { IncomingMessage } from 'node:http';
import { Command, InvalidArgumentError, Option } from 'commander';
import { z } from 'zod';
import { reasonOf } from '../../common/process/reason.ts';
import {
  formatAddress,
  isLoopback,
  type ListenAddress,
  parseDialAddress,
} from '../../common/values/address.ts';
import {
  readStart,
  readTokenFile,
  SharedKeyError,
  sendRequest,
  sharedKeyOf,
  type WaysToConnect,
} from '../../server/for-tools.ts';
import { formatBytes } from '../shared/text.ts';
import { bootstrapCommand } from './admin/bootstrap.ts';
import { listInvitationsCommand, revokeInvitationCommand } from './admin/invitations.ts';
import { isDirectory, isUrl } from './backup-targets/backup-target.ts';
import { backUp } from './backups/backup-to-file.ts';
import type { BackupSource } from './backups/take-backup.ts';
import { CommandError, EXIT } from './framework/command-error.ts';
import { ContextFile } from './framework/context-file.ts';
import type { ProgramOptions } from './framework/manage-command.ts';
import { withHyphens } from './framework/option-spelling.ts';
import { formatTable } from './framework/output.ts';

const DEFAULT_ENDPOINT = 'http://127.0.0.1:21001';
const PROBE_TIMEOUT_MS = 3_000;
/** A node copies its whole state before it responds. */
const COPY_TIMEOUT_MS = 30 * 60_000;
const IDLE_TIMEOUT_MS = 60_000;
const MAX_ANSWER_BYTES = 8 * 1024 * 1024;
const MAX_REASON_BYTES = 400;
const CLUSTER_PORT_FLAGS = ['endpoint', 'token_file', 'force', 'local', 'insecure'];

interface Endpoint {
  readonly address: ListenAddress;
  readonly isHttps: boolean;
}

/** A port of a node, with the credentials to use there. */
interface Port extends Endpoint {
  /** The cluster token, if `--token-file` is given. */
  readonly token: string | null;
  readonly insecure: boolean;
  readonly signal: AbortSignal;
}

type Print = ProgramOptions['print'];

/** Adds the names that commands had up to release 0.9.0. `program` may have only some of its commands. */
export function addEarlierNames(program: Command, options: ProgramOptions): void {
  const find = (parent: Command | undefined, name: string) =>
    parent?.commands.find((one) => one.name() === name);
  find(find(program, 'gateway'), 'mute')?.alias('off');
  find(find(program, 'gateway'), 'unmute')?.alias('on');
  find(find(program, 'identity'), 'disable')?.alias('off');
  find(find(program, 'range'), 'replace')?.alias('set');
  // These commands have moved to another group, which an alias cannot express.
  program.addCommand(bootstrapCommand(options).name('found'), { hidden: true });
  find(program, 'member')
    ?.addCommand(listInvitationsCommand(options).name('invitations'), { hidden: true })
    .addCommand(revokeInvitationCommand(options), { hidden: true });
}

/** Adds the hidden command `snapshot`, and the hidden flag `--endpoint` of `status` and `backup`. */
export function addDeprecatedCommands(program: Command, { print, interruption }: ProgramOptions): void {
  const snapshot = new Command('snapshot')
    .description('Deprecated: use metadctl member snapshot.')
    .addOption(endpointOption())
    .option('--token_file <path>', 'File with the cluster token')
    .option('--insecure', 'Allow sending the token to other machines over unencrypted HTTP');
  snapshot.action(() => takeSnapshot(portOf(snapshot, interruption()), print));
  program.addCommand(snapshot, { hidden: true });

  for (const [name, run] of Object.entries({ status: showStatus, backup: takeBackup })) {
    const found = program.commands.find((command) => command.name() === name);
    found?.addOption(endpointOption().hideHelp()).hook('preAction', async (command) => {
      if (await usesClusterPort(command))
        command.action(() => run(portOf(command, interruption()), print, command));
    });
  }
}

function endpointOption(): Option {
  return new Option('--endpoint <url>', 'Cluster port of a node')
    .argParser(parseEndpoint)
    .default(parseEndpoint(DEFAULT_ENDPOINT), DEFAULT_ENDPOINT);
}

function parseEndpoint(text: string): Endpoint {
  const address = parseDialAddress(text.replace(/^https?:\/\/|\/$/gi, ''));
  if (address !== null) return { address, isHttps: /^https:\/\//i.test(text) };
  throw new InvalidArgumentError(`expected HOST:PORT or http(s)://HOST:PORT, such as ${DEFAULT_ENDPOINT}`);
}

/**
 * Whether `status` or `backup` should run as in 0.1.0. `--endpoint` says so. A call without an address is valid in both
 * releases, and uses the cluster port only if the manage port can't serve it.
 */
async function usesClusterPort(command: Command): Promise<boolean> {
  const names = command.options.map((option) => option.attributeName());
  const from = (source: string) => names.filter((name) => command.getOptionValueSource(name) === source);
  const newerFlag = from('cli').find((name) => !CLUSTER_PORT_FLAGS.includes(name));
  if (from('cli').includes('endpoint')) {
    if (newerFlag === undefined) return true;
    throw new CommandError(
      `${withHyphens(`--${newerFlag}`)} does not work with --endpoint, the older flag for the cluster port; specify the manage port with --endpoints`,
      EXIT.usage,
    );
  }
  if (newerFlag !== undefined || from('env').length > 0 || new ContextFile().current !== null) return false;
  const cluster = portOf(command, new AbortController().signal);
  const manage = { ...cluster, ...parseEndpoint(command.getOptionValue('endpoints')) };
  const status = await probe(manage, '/v1/cluster/status', [null]);
  // Nothing listens, or the port needs TLS, has another token, or belongs to 0.1.0.
  const isUnusable = [null, 400, 401, 404].includes(status);
  return isUnusable && (await probe(cluster, '/metrics', tlsModesFor(cluster))) === 200;
}

/** Returns the status of the response, or null if there is none. */
async function probe(port: Port, path: string, tlsModes: WaysToConnect): Promise<number | null> {
  const [sent] = await Promise.allSettled([send(port, { path, tlsModes })]);
  return sent.status === 'fulfilled' ? (sent.value.destroy().statusCode ?? null) : null;
}

/**
 * Builds the connection from the command line alone. It ignores METADCTL_ variables and contexts: their token is for
 * the manage port, maybe of another cluster.
 */
function portOf(command: Command, signal: AbortSignal): Port {
  const isGiven = (name: string) => command.getOptionValueSource(name) === 'cli';
  const { endpoint, token_file } = command.opts<{ endpoint: Endpoint; token_file: string }>();
  const tokens = isGiven('token_file') ? readTokenFile(token_file) : [];
  if (typeof tokens === 'string') throw new CommandError(`--token-file: ${tokens}`);
  return { ...endpoint, token: tokens[0] ?? null, insecure: isGiven('insecure'), signal };
}

/**
 * Returns the TLS modes to try, in order; null is plain text. The cluster token encrypts the connection, as between
 * nodes. So the token can reach other machines without a certificate.
 */
function tlsModesFor({ address, isHttps, token, insecure }: Port): WaysToConnect {
  if (isHttps) return [{ type: 'certificate', ca: null, certificate: null }];
  if (token === null) return [null];
  const encrypted = { type: 'sharedKey', sharedKey: sharedKeyOf(token) } as const;
  return insecure || isLoopback(address) ? [encrypted, null] : [encrypted];
}

function originOf({ address, isHttps }: Endpoint): string {
  return `${isHttps ? 'https' : 'http'}://${formatAddress(address)}`;
}

interface PortRequest {
  readonly path: string;
  readonly method?: 'GET' | 'HEAD' | 'POST';
  readonly headersTimeoutMs?: number;
  readonly tlsModes?: WaysToConnect;
}

/** Throws a CommandError if there is no response. */
async function send(port: Port, { path, tlsModes, ...request }: PortRequest): Promise<IncomingMessage> {
  try {
    // The TLS modes decide on encryption, not the scheme. A URL with http: would lose the port 80.
    return await sendRequest(new URL(path, `https://${formatAddress(port.address)}`), {
      method: 'GET',
      headers: port.token === null ? {} : { authorization: `Bearer ${port.token}` },
      headersTimeoutMs: PROBE_TIMEOUT_MS,
      silenceTimeoutMs: IDLE_TIMEOUT_MS,
      signal: port.signal,
      ways: tlsModes ?? tlsModesFor(port),
      ...request,
    });
  } catch (error) {
    const reason =
      error instanceof SharedKeyError
        ? 'the token would be sent unencrypted; check that it is the cluster token, or use https:// or --insecure'
        : reasonOf(error);
    throw new CommandError(`${originOf(port)} cannot be reached: ${reason}`);
  }
}

/** Like `send`, but also throws a CommandError unless the status is 200. */
async function ask(port: Port, request: PortRequest): Promise<IncomingMessage> {
  const answer = await send(port, request);
  if (answer.statusCode === 200) return answer;
  const text = await readStart(answer, MAX_REASON_BYTES).catch(reasonOf);
  const reason = String(answer.headers['x-metad-error'] ?? text)
    .replace(/\p{Cc}+/gu, ' ')
    .trim();
  const advice = answer.statusCode === 401 ? ' (--token-file)' : '';
  throw new CommandError(`${originOf(port)} answers ${answer.statusCode}: ${reason}${advice}`);
}

async function askFor<T>(schema: z.ZodType<T>, port: Port, request: PortRequest): Promise<T> {
  const answer = await ask(port, request);
  try {
    return schema.parse(JSON.parse(await readStart(answer, MAX_ANSWER_BYTES)).Ok);
  } catch {
    throw new CommandError(`${originOf(port)} is not a metad cluster port, or its response is incomplete`);
  }
}

async function takeSnapshot(port: Port, print: Print): Promise<void> {
  const schema = z.object({
    log_id: z.object({ index: z.number() }),
    version: z.number(),
    bytes: z.number(),
  });
  const request = { method: 'POST', path: '/snapshot', headersTimeoutMs: COPY_TIMEOUT_MS } as const;
  const { log_id, version, bytes } = await askFor(schema, port, request);
  print(`took a snapshot up to log index ${log_id.index}: version ${version}, ${formatBytes(bytes)}`);
}

function takeBackup(port: Port, print: Print, command: Command): Promise<void> {
  const { force = false, local = false } = command.opts<{ force?: true; local?: true }>();
  if (isUrl(command.processedArgs[0]) || isDirectory(command.processedArgs[0]))
    throw new CommandError(
      'a backup to a folder or a bucket needs the manage port; specify that port with --endpoints',
    );
  const path = `/backup?consistency=${local ? 'local' : 'linearizable'}`;
  const source: BackupSource = {
    withBackup: async (read) => read(await ask(port, { path, headersTimeoutMs: COPY_TIMEOUT_MS })),
  };
  return backUp(source, {
    file: command.processedArgs[0],
    replaces: force,
    local,
    signal: port.signal,
    print,
    verdict: 'checked',
  });
}

function readMetrics(port: Port) {
  const logId = z.object({ leader_id: z.object({ term: z.number() }), index: z.number() }).nullable();
  const membership = z.object({
    configs: z.array(z.array(z.number())),
    nodes: z.record(z.string(), z.object({ addr: z.string() })),
  });
  const schema = z.object({
    id: z.number(),
    current_term: z.number(),
    state: z.string(),
    last_log_index: z.number().nullable(),
    last_applied: logId,
    cluster: z.string().nullable(),
    instance: z.string(),
    instances: z.record(z.string(), z.string().nullable()),
    removed: z.boolean(),
    feature_level: z.number(),
    max_feature_level: z.number(),
    membership_config: z.object({ log_id: logId, membership }),
  });
  return askFor(schema, port, { path: '/metrics' });
}

type Metrics = Awaited<ReturnType<typeof readMetrics>>;

type Member = { readonly id: number; readonly addr: string } & (
  | { readonly type: 'up'; readonly metrics: Metrics; readonly version: string }
  | { readonly type: 'down' | 'foreign'; readonly reason: string }
);

/** Scripts parse this table, so it keeps the columns of 0.1.0. */
async function showStatus(port: Port, print: Print): Promise<void> {
  const asked = await readMetrics(port);
  const { nodes, configs } = asked.membership_config.membership;
  const members = await Promise.all(
    Object.entries(nodes).map(([id, { addr }]) => readMember(port, { id: Number(id), addr }, asked)),
  );
  if (members.length === 0) throw new CommandError(`${originOf(port)} is waiting to be added to a cluster`);
  const [leader] = members
    .flatMap((member) => (member.type === 'up' && member.metrics.state === 'Leader' ? [member.metrics] : []))
    .sort((a, b) => b.current_term - a.current_term);
  const rows = members.map((member) => rowOf(member, configs.flat(), leader?.last_log_index ?? null));
  const head = ['NODE', 'ADDRESS', 'ROLE', 'VERSION', 'APPLIED', 'LAG', 'LEVEL'];
  print(formatTable([head, ...rows]));
  if (configs.length > 1) print('a change of voters is under way');
  if (asked.removed)
    throw new CommandError(
      `${originOf(port)} is node ${asked.id}, which was removed from the cluster; pass a current member to --endpoint`,
    );
  const foreign = members.find(({ type }) => type === 'foreign');
  if (foreign)
    throw new CommandError(
      `another node responds at the address of node ${foreign.id}; stop that other node, or correct the address`,
    );
  if (leader === undefined)
    throw new CommandError('the cluster has no leader: a majority of the voters must be running');
}

function rowOf(member: Member, voters: readonly number[], lastIndex: number | null): string[] {
  const { id, addr } = member;
  if (member.type !== 'up')
    return [String(id), addr, voters.includes(id) ? 'voter' : 'learner', '-', '-', '-', '-', member.reason];
  const { state, last_applied, feature_level: level, max_feature_level: max } = member.metrics;
  const applied = last_applied?.index ?? 0;
  const lag = lastIndex === null ? '-' : Math.max(0, lastIndex - applied);
  const levels = max > level ? `${level}, allows up to ${max}` : level;
  return [id, addr, state.toLowerCase(), member.version, applied, lag, levels].map(String);
}

async function readMember(first: Port, node: Pick<Member, 'id' | 'addr'>, asked: Metrics): Promise<Member> {
  try {
    const port = { ...first, address: parseEndpoint(node.addr).address };
    const metrics = await readMetrics(port);
    const reason = findForeign(node.id, metrics, asked);
    if (reason !== null) return { ...node, type: 'foreign', reason };
    const { headers } = (await send(port, { method: 'HEAD', path: '/read-all?consistency=local' })).destroy();
    return { ...node, type: 'up', metrics, version: String(headers['x-metad-version'] ?? '-') };
  } catch (error) {
    return { ...node, type: 'down', reason: reasonOf(error) };
  }
}

/**
 * Describes the node that responds in place of member `id`, or returns null if it is the member. `found` are the metrics
 * of that node, and `asked` those of the node in `--endpoint`. An `instance` identifies a data directory.
 */
function findForeign(id: number, found: Metrics, asked: Metrics): string | null {
  if (found.cluster !== null && found.cluster !== asked.cluster)
    return `node ${found.id} of another cluster (${found.cluster}) answers there`;
  if (found.id !== id) return `node ${found.id} answers there`;
  // The node may know a newer membership, in which its data directory has replaced the one that `asked` knows.
  const [foundLogId, askedLogId] = [found.membership_config.log_id, asked.membership_config.log_id];
  const hasNewerMembership =
    foundLogId !== null &&
    (askedLogId === null ||
      (foundLogId.leader_id.term - askedLogId.leader_id.term || foundLogId.index - askedLogId.index) > 0);
  if (hasNewerMembership || found.instance === (asked.instances[id] ?? found.instance)) return null;
  return `node ${id} responds at the member's address, but with a different data directory than the cluster expects`;
}
