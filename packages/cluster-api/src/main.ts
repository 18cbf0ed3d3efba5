import { StoreError } from '@metad/kv-store';
import type { Logger } from 'pino';
import { failRequest } from './api/ports/request-scope.ts';
import { ListenError } from './api/ports/server-port.ts';
import { readFlags } from './config/flags.ts';
import { configFileOf, loadConfig } from './config/load-config.ts';
import type { NodeConfig } from './config/node-config.ts';
import { SECRET_NAMES } from './config/settings.ts';
import { warnOfExpiryDaily } from './config/tls.ts';
import { verifyStart } from './config/verify-start.ts';
import { Daemon } from './daemon/daemon.ts';
import { describeNode } from './daemon/describe-node.ts';
import type { BoundPorts } from './daemon/node-ports.ts';
import { Reloader } from './daemon/reload/reloader.ts';
import { withLearnerId } from './invited-learners/learner-files.ts';
import { QuarantineError } from './node/membership/data-directory.ts';
import { IdentityError } from './node/membership/identity.ts';
import { exitNow } from './process/exit.ts';
import { watchFiles } from './process/file-watch.ts';
import { limitHeapGrowth } from './process/heap.ts';
import { logStandardError, reportDroppedLines } from './process/log-output.ts';
import { createLogger, programOutput } from './process/logger.ts';
import { PidFile, PidFileError } from './process/pid-file.ts';
import { PACKAGE_VERSION, saveCompiledCode } from './process/program.ts';
import { reasonOf } from './process/reason.ts';
import { formatAddress } from './user-input/address.ts';

const FAILED_EXIT_CODE = 1;
/** How long a stopped node waits for calls that can't be cancelled, such as a DNS lookup or a `stat` on a hung mount. */
const LINGER_MS = 5_000;

/** Errors that the operator can correct. They are logged without a stack. */
const EXPECTED_ERRORS = [StoreError, IdentityError, ListenError, PidFileError, QuarantineError];

/** The `metad` command: runs a node until SIGTERM, SIGINT or a fault. */
async function main(args: readonly string[]): Promise<void> {
  const { given } = readFlags(args);
  // The title replaces the arguments in the list of processes, which every user can read.
  if (SECRET_NAMES.some((name) => given.has(name))) process.title = 'metad';
  const outcome = await verifyStart(loadConfig(args, process.env));
  if (outcome.type === 'exit') {
    (outcome.code === 0 ? process.stdout : process.stderr).write(outcome.output);
    process.exitCode = outcome.code;
    return;
  }
  const { warnings } = outcome;
  if (outcome.isCheck) {
    orPrintError(() => process.stdout.write(describeNode(outcome.config, warnings)));
    return;
  }
  const config = orPrintError(() => withLearnerId(outcome.config));
  if (config === null) return;
  const logger = createLogger(config, await programOutput());
  logStandardError(logger);
  reportDroppedLines(logger);
  logIgnoredSignals(logger);
  logger.info({ id: config.id, data: config.dataDir }, `starting metad ${PACKAGE_VERSION}`);
  for (const warning of warnings) logger.warn(warning);
  await run({ args, config, logger });
}

/**
 * Runs a step before the logger exists. If it fails with an error that the operator can correct, prints the error and
 * returns null.
 */
function orPrintError<T>(step: () => T): T | null {
  try {
    return step();
  } catch (error) {
    if (!EXPECTED_ERRORS.some((kind) => error instanceof kind)) throw error;
    process.stderr.write(`metad: ${reasonOf(error)}\n`);
    process.exitCode = FAILED_EXIT_CODE;
    return null;
  }
}

interface Run {
  readonly args: readonly string[];
  readonly config: NodeConfig;
  readonly logger: Logger;
}

async function run({ args, config, logger }: Run): Promise<void> {
  const pidFile = new PidFile(config.pidFile);
  const die = (error: unknown): never => {
    // Remove the file during the exit, which has a time limit, because the file may be on a hung mount.
    process.once('exit', () => pidFile.remove());
    return endProcess(logger, error);
  };
  let daemon: Daemon | null = null;
  // An exception in the code of a request fails only this request. Any other exception terminates the process, unless a
  // damaged state has caused it.
  const handleException = (error: unknown): void => {
    if (failRequest(error)) logger.error({ err: error }, 'a request on the cluster port failed');
    else if (daemon?.survives(error) !== true) die(error);
  };
  const stopping = new AbortController();
  const dieUnlessAborted = (error: unknown): void => {
    const isAborted = stopping.signal.aborted && error instanceof Error && error.name === 'AbortError';
    if (!isAborted) die(error);
  };
  process.on('uncaughtException', handleException);
  process.on('unhandledRejection', handleException);
  try {
    pidFile.reserve();
    const onCreated = (created: Daemon) => {
      daemon = created;
      saveCompiledCode();
    };
    const started = Daemon.start({
      config,
      logger,
      onFault: die,
      onCreated,
      signal: stopping.signal,
      waitsUntilServing: false,
    });
    // A signal during the start also gets an orderly stop, because the node may already be the leader.
    onFirstSignal(async (signal) => {
      logger.info({ signal }, 'stopping');
      stopping.abort();
      await started.then((one) => one.stop()).catch(dieUnlessAborted);
      pidFile.remove();
      logger.info('stopped');
      setTimeout(() => exitNow(0), LINGER_MS).unref();
    });
    const reloader = new Reloader({ args, config, logger, signal: stopping.signal });
    const reload = () => void started.then((one) => reloader.reload(one)).catch(dieUnlessAborted);
    process.on('SIGHUP', reload);
    void watchFiles(() => reloader.config.secretFiles, reload, stopping.signal);
    // An edit of the configuration file may be meant for the next start, so it is only checked.
    const configFile = configFileOf(readFlags(args), process.env);
    const check = () => void reloader.check();
    if (configFile !== '') void watchFiles(() => [configFile], check, stopping.signal);
    warnOfExpiryDaily(
      () => reloader.config.tls,
      (warning) => logger.warn(warning),
    );
    const { ports } = await started;
    const otherPid = pidFile.acquire();
    if (otherPid !== null)
      logger.warn(
        `overwrote pid_file, which contained the id of the running process ${otherPid}; give each node its own pid_file`,
      );
    announce(config, ports, logger);
    limitHeapGrowth();
  } catch (error) {
    dieUnlessAborted(error);
  }
}

function announce(config: NodeConfig, bound: BoundPorts, logger: Logger): void {
  const addresses = {
    metadata: formatAddress({ ...config.listen, port: bound.metadata }),
    manage: formatAddress({ ...config.listenManage, port: bound.manage }),
    ...(bound.cluster > 0 && { cluster: formatAddress({ ...config.listenCluster, port: bound.cluster }) }),
  };
  logger.info(addresses, 'metad is up');
}

/** Many logrotate recipes send one of these signals to make a daemon reopen its log file. */
function logIgnoredSignals(logger: Logger): void {
  for (const signal of ['SIGUSR1', 'SIGUSR2'])
    process.on(signal, () =>
      logger.warn(
        { signal },
        'ignored a signal; metad logs to standard output, so log rotation needs no signal',
      ),
    );
}

/** Calls `stop` for the first SIGTERM or SIGINT, and ignores later ones. */
function onFirstSignal(stop: (signal: NodeJS.Signals) => Promise<void>): void {
  let isStopping = false;
  const once = (signal: NodeJS.Signals) => {
    if (isStopping) return;
    isStopping = true;
    void stop(signal);
  };
  process.on('SIGTERM', once);
  process.on('SIGINT', once);
}

/** Logs the reason and exits at once. This is safe, because everything that was acknowledged is on disk. */
function endProcess(logger: Logger, error: unknown): never {
  if (EXPECTED_ERRORS.some((kind) => error instanceof kind)) logger.fatal(reasonOf(error));
  else logger.fatal({ err: error }, reasonOf(error));
  exitNow(FAILED_EXIT_CODE);
}

await main(process.argv.slice(2));
