import { createRequire } from 'node:module';
import { isatty } from 'node:tty';
import { type DestinationStream, type Level, type Logger, pino, stdTimeFunctions } from 'pino';
import { logStream } from './log-output.ts';
import { rememberLine } from './recent-log.ts';

export type { Logger };

export type LineFormat = (line: string) => string;

export interface LogOutput {
  /** Turns a line of JSON into text for people. Null: writes JSON. */
  readonly format: LineFormat | null;
  readonly stream: DestinationStream;
}

const STYLE = { colorize: true, translateTime: 'SYS:HH:MM:ss.l', ignore: 'node', singleLine: true };
const STDOUT = 1;

/** Fields with secrets, at the first two levels of a log object. */
const SECRETS = [
  'clusterTokens',
  'manageTokens',
  'neutronSecrets',
  'clusterToken',
  'manageToken',
  'token',
  'authorization',
];
const REDACTED_PATHS = [...SECRETS, ...SECRETS.map((name) => `*.${name}`), '*.headers.authorization'];

/**
 * Creates the logger of a thread. It writes text to a terminal, and JSON elsewhere. Known fields with tokens are
 * redacted. A call never waits for the output. Nothing else writes to standard output while a node runs.
 */
export function createLogger(
  config: { readonly id: number; readonly logLevel: Level },
  { format, stream }: LogOutput = { format: formatOf(isatty(STDOUT)), stream: logStream() },
): Logger {
  return pino(
    {
      level: config.logLevel,
      base: { node: config.id },
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      redact: { paths: REDACTED_PATHS, censor: '[redacted]' },
      hooks: { streamWrite: rememberLine },
    },
    format === null ? stream : formatted(format, stream),
  );
}

/** The output for the bundled programs, in which the default output of `createLogger` cannot load pino-pretty. */
export async function programOutput(): Promise<LogOutput> {
  return { format: isatty(STDOUT) ? await coloured() : null, stream: logStream() };
}

/** The format for a terminal. pino-pretty is loaded on demand, because loading it slows the start. */
export async function coloured(): Promise<LineFormat> {
  const { prettyFactory } = await import('pino-pretty');
  return prettyFactory(STYLE);
}

/** A synchronous form of `coloured`. A top-level `await` would keep CommonJS programs from loading this package. */
function formatOf(isPretty: boolean): LineFormat | null {
  if (!isPretty) return null;
  const { prettyFactory }: typeof import('pino-pretty') = createRequire(import.meta.url)('pino-pretty');
  return prettyFactory(STYLE);
}

/** Formats synchronously. The stream of pino-pretty formats later, and would lose the last lines at exit. */
function formatted(format: LineFormat, stream: DestinationStream): DestinationStream {
  return { write: (line) => stream.write(format(line)) };
}
