import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import {
  expiredNodeAdvice,
  isLoopback,
  parseAddress,
  readTokenFile,
  reasonOf,
} from '@metad/cluster-api/internal';
import type { ManageConnectionOptions, MetadError, MetadManageClient } from '@metad/metad-api/client';
import { Command, Option } from 'commander';
import { printable } from '../../../operator-shared/src/text.ts';
import { CommandError, EXIT, failingAs, rethrowUncertainRefusal, usageError } from './command-error.ts';
import { ContextFile } from './context-file.ts';
import { failureAdvice } from './failure-advice.ts';
import { enclosingLeaseId, fenceOf } from './fence.ts';
import { formatDocument, forStream, OUTPUT_FORMS, type OutputForm, type TextForms } from './output.ts';
import {
  type EndpointClient,
  type EndpointStatus,
  guardWrites,
  probeEndpoints,
  probeTimes,
  refuseOldNode,
} from './same-cluster-check.ts';

// The base of every command that talks to a node's manage port. `manageCommand` declares the connection options, and
// its action gets them as a `ManageSession`: a client and the functions for output.

/** What the commands need from the process. main.ts passes the real streams and signals, and tests pass their own. */
export interface ProgramOptions {
  /** Writes one or several lines to standard output. */
  readonly print: (text: string) => void;
  /**
   * Returns a signal that is aborted when the user interrupts the command. Only commands that send requests or create
   * temporary files need it, to clean up. An interrupt simply terminates the other commands.
   */
  readonly interruption: () => AbortSignal;
  /** Whether the reader of standard output has gone, as `head` does. */
  readonly isOutputClosed?: () => boolean;
}

export interface ManageSession {
  readonly client: MetadManageClient;
  /**
   * Returns a separate client for each endpoint, for a request that every node must get. Without `retries`, a
   * call fails at the first refusal, however long its time limit is.
   */
  readonly eachNode: (options?: { readonly retries: boolean }) => EndpointClient[];
  /**
   * Queries each of several endpoints for its status. `client` and those of `eachNode` do that by themselves before the
   * first write, and refuse endpoints of several clusters.
   */
  readonly probeEndpoints: () => Promise<EndpointStatus[]>;
  /** Aborted when the user interrupts the command. */
  readonly signal: AbortSignal;
  readonly output: OutputForm;
  /** Prints a text for people. */
  readonly print: (text: string) => void;
  /** Prints a warning to standard error. */
  readonly warn: (text: string) => void;
  /** Whether the reader of standard output has gone. A long list may then end early. */
  readonly isOutputClosed: () => boolean;
  /** Prints the document in the form of `--output`. `text` produces the forms that are not JSON or YAML. */
  readonly show: (document: unknown, text: TextForms) => void;
}

/** The options that say where the manage ports are, and how to use them. */
export interface ConnectionFlags {
  readonly endpoints: string;
  readonly token_file?: string | undefined;
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly insecure?: true | undefined;
}

interface ManageFlags extends ConnectionFlags {
  readonly context?: string;
  readonly output: OutputForm;
}

/**
 * The time limit of a request. It outlasts an election, and is still short enough for a person who waits for a dead
 * node.
 */
const PATIENCE_MS = 20_000;
/** Turns retries off: a call gives up at once if the pause before its next attempt would outlast its time limit. */
const ONE_ATTEMPT = { firstBackoffMs: 86_400_000, maxBackoffMs: 86_400_000 };
/** The heading in the help above the options that most commands share. */
export const COMMON_OPTIONS = 'Common options:';
const DEFAULT_ENDPOINTS = 'http://127.0.0.1:9611';
const NO_CLUSTER_CHOSEN =
  'That is the default address, because no context or --endpoints is set. Run metadctl on the machine where you ran init or setup, and as the same user, or see metadctl context add.';

/** The root command. It gives its subcommands access to the process. */
export class Program extends Command {
  readonly programOptions: ProgramOptions;

  constructor(options: ProgramOptions) {
    super('metadctl');
    this.programOptions = options;
  }
}

export class ManageCommand extends Command {
  /** Like `action`, but `act` gets a session before the arguments and flags. */
  sessionAction<Args extends unknown[]>(
    act: (session: ManageSession, ...args: Args) => Promise<void>,
    options?: { readonly isFenced: boolean },
  ): this {
    return this.action((...args) => withClient(this, (session) => act(session, ...(args as Args)), options));
  }
}

function programOptionsOf(command: Command | null): ProgramOptions {
  if (command === null) throw new Error('bug: a command runs outside the program');
  return command instanceof Program ? command.programOptions : programOptionsOf(command.parent);
}

/** Creates a command that uses the manage port. Its options can also be given as METADCTL_ variables. */
export function manageCommand(name: string, description: string): ManageCommand {
  return addConnectionOptions(new ManageCommand(name).description(description))
    .addOption(
      option(
        '--context <name>',
        'Name of the context (saved connection settings) to use; see metadctl context',
      ),
    )
    .addOption(outputOption());
}

export function addConnectionOptions<C extends Command>(command: C): C {
  return command
    .addOption(
      option(
        '--endpoints <urls>',
        'URLs of the manage ports (the management API) of one or more nodes, separated by commas',
      ).default(DEFAULT_ENDPOINTS),
    )
    .addOption(
      option(
        '--token_file <path>',
        "File that contains the token to authenticate with: the cluster's manage token, or a token from metadctl token create",
      ),
    )
    .addOption(option('--ca <path>', 'PEM file with the CA certificates for verifying https:// endpoints'))
    .addOption(
      option(
        '--cert <path>',
        'PEM file with a TLS client certificate to authenticate with, instead of a token',
      ),
    )
    .addOption(option('--key <path>', 'PEM file with the private key for --cert'))
    .addOption(option('--insecure', 'Allow sending the token to other machines over unencrypted HTTP'));
}

export function outputOption(): Option {
  return option('-o, --output <form>', 'Output format')
    .choices([...OUTPUT_FORMS])
    .default('table');
}

function option(flags: string, help: string): Option {
  const made = new Option(flags, help);
  return made.env(`METADCTL_${made.attributeName().toUpperCase()}`).helpGroup(COMMON_OPTIONS);
}

/**
 * Runs `act` with a client for the command's options, and closes the client. Throws a CommandError. It first checks the
 * release of the node, unless the command `isOffline` and so must not contact the endpoints. Inside `metadctl lock`, it
 * fences the writes.
 */
export async function withClient<T>(
  command: Command,
  act: (session: ManageSession) => Promise<T>,
  { isOffline = false, isFenced = true } = {},
): Promise<T> {
  const { output }: ManageFlags = command.opts();
  const flags = connectionFlagsOf(command);
  const checkAndAct = async (session: ManageSession) => {
    const { eachNode, signal } = session;
    if (!isOffline)
      await refuseOldNode(eachNode({ retries: false }), { signal, timeoutMs: probeTimes().writeMs });
    return await act(session);
  };
  try {
    return await withConnection(
      { ...flags, output, leaseId: isFenced ? enclosingLeaseId() : undefined },
      programOptionsOf(command),
      checkAndAct,
      (error, hasSentWrite) => failureAdvice(command, error, hasSentWrite),
    );
  } catch (error) {
    const isGuess =
      flags.endpoints === DEFAULT_ENDPOINTS && command.getOptionValueSource('endpoints') === 'default';
    if (!isGuess || !(error instanceof CommandError) || error.exitCode !== EXIT.unavailable) throw error;
    throw new CommandError(`${error.message}\n${NO_CLUSTER_CHOSEN}`, error.exitCode);
  }
}

/** Like {@link withClient}, for a command that works out the connection by itself. */
export async function withConnection<T>(
  {
    output = 'table',
    leaseId,
    ...flags
  }: ConnectionFlags & { readonly output?: OutputForm; readonly leaseId?: string | undefined },
  { print: printText, interruption, isOutputClosed = () => false }: ProgramOptions,
  act: (session: ManageSession) => Promise<T>,
  adviceFor: (error: MetadError, hasSentWrite: boolean) => string[] = () => [],
): Promise<T> {
  const options = connectionOf(flags);
  const times = probeTimes();
  // Loading the client takes 30 ms, which only the commands that need it should pay for.
  const { MetadManageClient: Client, MetadError: ClientError } = await import('@metad/metad-api/client');
  const clients: MetadManageClient[] = [];
  const open = (more: Partial<ManageConnectionOptions>): MetadManageClient => {
    const client = new Client({ ...options, ...more });
    clients.push(client);
    return client;
  };
  const openEach = (more: Partial<ManageConnectionOptions>): EndpointClient[] =>
    options.endpoints.map((endpoint) => ({ endpoint, client: open({ ...more, endpoints: [endpoint] }) }));
  const signal = interruption();
  const probes = openEach(ONE_ATTEMPT);
  const sameCluster = guardWrites(probes, signal, times);
  const warn = (text: string) => void process.stderr.write(`metadctl: warning: ${printable(text)}\n`);
  let hasMetOverload = false;
  const onOverload = () => {
    if (!hasMetOverload) warn('the cluster is overloaded with writes; retrying until it accepts this one');
    hasMetOverload = true;
  };
  let hasSentWrite = false;
  const guards = {
    ...sameCluster,
    fence: leaseId === undefined ? undefined : fenceOf(leaseId, open({}), signal),
    async beforeWrite() {
      hasSentWrite = true;
      await sameCluster.beforeWrite?.();
    },
  };
  try {
    // A table is printed as it is: its cells are already escaped, and escaping it again would break its colours.
    const print = (text: string) => printText(output === 'table' ? text : forStream(process.stdout, text));
    const show = (document: unknown, text: TextForms): void => {
      const formatted = formatDocument(document, output, text);
      // A script would read an empty line as one result.
      if (formatted !== '') print(formatted);
    };
    return await act({
      client: open({ ...guards, onOverload }),
      eachNode: ({ retries } = { retries: true }) => openEach({ ...guards, ...(!retries && ONE_ATTEMPT) }),
      probeEndpoints: () => probeEndpoints(probes, { signal, timeoutMs: times.statusMs }),
      signal,
      output,
      print,
      warn,
      isOutputClosed,
      show,
    });
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    rethrowUncertainRefusal(error);
    const { message, exitCode } = explain(error, flags);
    throw new CommandError([message, ...adviceFor(error, hasSentWrite)].join('. '), exitCode);
  } finally {
    for (const client of clients) client.close();
  }
}

/**
 * Returns the connection options of a command. Flags override METADCTL_ variables, and variables override the saved
 * context. But a context that `--context` names on the command line overrides the variables.
 */
export function connectionFlagsOf(command: Command): ConnectionFlags {
  const flags: ManageFlags = command.opts();
  const file = new ContextFile();
  const name = flags.context || file.current;
  if (name === null) return flags;
  const { endpoints, insecure, ca, ...credential } = file.get(name);
  const isContextFromFlag = command.getOptionValueSource('context') === 'cli';
  const isGiven = (option: keyof ConnectionFlags): boolean => {
    const source = command.getOptionValueSource(option);
    return source === 'cli' || (source === 'env' && !isContextFromFlag);
  };
  const hasCredential = (['token_file', 'cert', 'key'] as const).some(isGiven);
  return {
    ...(isGiven('endpoints') ? flags : { endpoints, insecure: flags.insecure ?? insecure }),
    ca: isGiven('ca') ? flags.ca : ca,
    // The credential comes from one source as a whole, because a token from the flags and a certificate from the
    // context would conflict.
    ...pickCredential(hasCredential ? flags : credential),
  };
}

function pickCredential({ token_file, cert, key }: Omit<ConnectionFlags, 'endpoints'>) {
  return { token_file, cert, key };
}

/** Returns the options of the client. Throws a CommandError if they are invalid, or if a file can't be read. */
export function connectionOf(flags: ConnectionFlags): ConstructorParameters<typeof MetadManageClient>[0] {
  const endpoints = flags.endpoints.split(',').map((text) => endpointUrl(text.trim()));
  const token = flags.token_file === undefined ? null : tokenIn(flags.token_file);
  const unencryptedEndpoint = endpoints.find(
    ({ protocol, host }) => protocol === 'http:' && !isOwnMachine(host),
  );
  if (token !== null && unencryptedEndpoint !== undefined && flags.insecure !== true)
    throw usageError(
      `${unencryptedEndpoint.origin}: the token would be sent unencrypted; use https://${flags.ca === undefined ? ', or --insecure' : ' in --endpoints'}`,
    );
  if ((flags.cert === undefined) !== (flags.key === undefined))
    throw usageError('--cert and --key must be used together');
  if (flags.cert !== undefined && endpoints.every(({ protocol }) => protocol === 'http:'))
    throw usageError('--cert: a certificate needs TLS; write --endpoints https://HOST:PORT');
  return {
    endpoints: endpoints.map(({ href }) => href),
    startAt: 'first',
    timeoutMs: PATIENCE_MS,
    ...(token === null ? {} : { token }),
    author: userName(),
    tls: {
      ...(flags.ca === undefined ? {} : { ca: readPem(flags.ca) }),
      ...(flags.cert === undefined || flags.key === undefined ? {} : readPair(flags.cert, flags.key)),
    },
  };
}

/** The author in the history, unless the client has a credential. */
function userName(): string | undefined {
  const { SUDO_USER, USER, LOGNAME } = process.env;
  return [SUDO_USER, USER, LOGNAME].find((name) => name !== undefined && /^[!-~]{1,128}$/.test(name));
}

function endpointUrl(text: string): URL {
  const url = URL.parse(text.includes('://') ? text : `http://${text}`);
  if (url !== null && /^https?:$/.test(url.protocol)) return url;
  throw usageError(`--endpoints: expected HOST:PORT or http(s)://HOST:PORT, not ${JSON.stringify(text)}`);
}

function isOwnMachine(host: string): boolean {
  const address = parseAddress(/:\d+$/.test(host) ? host : `${host}:80`);
  return address !== null && isLoopback(address);
}

function tokenIn(file: string): string {
  const tokens = readTokenFile(file);
  if (typeof tokens === 'string') throw new CommandError(`--token-file: ${tokens}`);
  return tokens[0] ?? '';
}

function readPem(file: string): string {
  return failingAs(`cannot read ${file}`, () => readFileSync(file, 'utf8'));
}

function readPair(certFile: string, keyFile: string): { readonly cert: string; readonly key: string } {
  const pair = { cert: readPem(certFile), key: readPem(keyFile) };
  try {
    if (new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key))) return pair;
  } catch (error) {
    throw new CommandError(`--cert and --key: expected PEM files: ${reasonOf(error)}`);
  }
  throw new CommandError(`--key: ${keyFile} is not the private key of ${certFile}`);
}

function explain({ kind, message, status, cause }: MetadError, { ca }: ConnectionFlags): CommandError {
  if (status === 401)
    return new CommandError(
      'the token or certificate is missing, wrong, expired or revoked; pass a valid one with --token-file, or with --cert and --key. If it is valid, check that --endpoints specifies the manage port (9611 by default)',
    );
  const code = cause instanceof Error && 'code' in cause ? cause.code : null;
  let advice = UNKNOWN_AUTHORITY.has(code) ? '; pass the ca.crt of the cluster with --ca' : '';
  if (code === 'CERT_HAS_EXPIRED') advice = `; ${expiredNodeAdvice(ca === undefined ? null : readPem(ca))}`;
  return new CommandError(printable(message.trimEnd()) + advice, EXIT_OF[kind] ?? EXIT.failed);
}

/** Codes of OpenSSL for a certificate that none of the known authorities has signed. */
const UNKNOWN_AUTHORITY: ReadonlySet<unknown> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

const EXIT_OF: Partial<Record<MetadError['kind'], number>> = {
  notFound: EXIT.notFound,
  gone: EXIT.notFound,
  preconditionFailed: EXIT.conflict,
  keyReused: EXIT.conflict,
  unavailable: EXIT.unavailable,
  unknownOutcome: EXIT.unavailable,
};
