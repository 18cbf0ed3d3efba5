import { execFile, fork, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

// In the checkout, because /tmp is often in memory.
const CACHE = fileURLToPath(new URL('../../node_modules/.cache/', import.meta.url));
const MAX_LOG_CHARS = 20_000;
/** The unit of times in /proc, on every Linux that supports Node.js. */
const CLOCK_TICKS_PER_SECOND = 100;

const running = new Set();
/** The processes that have exited with an error, or by a signal that this process did not send. */
const failed = [];
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});
// By default, this signal would skip the listener above.
process.once('SIGTERM', () => process.exit(1));

/** Kills all remaining processes, so that they stop writing files. */
export async function killAll() {
  await Promise.all([...running].map((child) => end(child, 'SIGKILL')));
}

/** Kills all remaining processes, and prints what they have logged. A client's error seldom says why a server failed. */
export async function reportLogs() {
  const children = [...running, ...failed];
  await killAll();
  for (const child of new Set(children)) {
    const { pid, exitCode, signalCode, log } = child;
    if (log || failed.includes(child))
      console.error(`---- process ${pid} (${exitCode ?? signalCode}) ----\n${log ?? ''}`);
  }
}

export async function end(child, signal) {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const closed = new Promise((resolve) => child.once('close', resolve));
  child.kill(signal);
  await closed;
}

/** Starts a program without METAD_ variables in its environment. */
export function start(program, args, channel = 'ignore') {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('METAD_')));
  const child = watch(spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe', channel], env }));
  child.log = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (text) => {
      child.log = (child.log + text).slice(-MAX_LOG_CHARS);
    });
  }
  return child;
}

/** Starts a server in Node.js, through the command `prefix` if given. With `collects`, {@link heldBytes} can be used. */
export function startServer(args, { collects = false, prefix = [] } = {}) {
  const collecting = collects ? ['--expose-gc', '--import', programFile('collect-garbage.mjs')] : [];
  const [program, ...rest] = [...prefix, process.execPath, ...collecting, ...args];
  return start(program, rest, collects ? 'ipc' : 'ignore');
}

/** Runs a program of `programs/` with a job. Returns its JSON output. */
export function runJob(name, job) {
  return startJob(name, job).result;
}

/** Like `runJob`, for a job that runs until `finish` is called. */
export function startJob(name, job) {
  let child = null;
  const result = new Promise((resolve, reject) => {
    const args = [programFile(name), JSON.stringify(job)];
    child = execFile(process.execPath, args, { maxBuffer: 1024 * 1024 }, (error, stdout) => {
      if (error) reject(error);
      else resolve(JSON.parse(stdout));
    });
  });
  watch(child);
  return {
    result,
    stderr: child.stderr,
    finish: () => {
      child.stdin.end();
      return result;
    },
  };
}

/** Starts a program of `programs/` that communicates by messages. */
export function forkProgram(name) {
  return watch(fork(programFile(name)));
}

/** Starts a node:http server that always sends the same answer. */
export function startBareHttp(answer, options) {
  return startBare('bare-http.mjs', answer, options);
}

/**
 * Starts three processes that only write received data to a file. Returns the port of the first one, which
 * forwards to the others.
 */
export async function startBareLogs(dir) {
  const log = (name, followers) =>
    startBare('bare-log.mjs', { file: join(dir, `bare-${name}.log`), followers });
  const followers = [await log('b', null), await log('c', null)];
  const leader = await log(
    'a',
    followers.map(({ port }) => port),
  );
  const stop = () => Promise.all([leader, ...followers].map((one) => one.stop()));
  return { port: leader.port, children: [leader, ...followers].map(({ child }) => child), stop };
}

/** Starts a server that prints its port. */
export async function startBare(name, job, options) {
  const child = startServer([programFile(name), JSON.stringify(job)], options);
  const port = await new Promise((resolve) => child.stdout.once('data', (text) => resolve(Number(text))));
  return { port, child, stop: () => end(child, 'SIGKILL') };
}

export function makeDataDir() {
  mkdirSync(CACHE, { recursive: true });
  const dir = mkdtempSync(join(CACHE, 'bench-'));
  return { dir, remove: () => rmSync(dir, { recursive: true, force: true }) };
}

/** The processor time that a process has used in all threads. */
export function cpuSeconds({ pid }) {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The name is in parentheses and may contain anything. User and system time are fields 14 and 15.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / CLOCK_TICKS_PER_SECOND;
}

/**
 * The memory of a server after garbage collection: its resident memory, and the part used by objects and
 * their buffers.
 */
export async function heldBytes(child) {
  const collected = new Promise((resolve) => child.once('message', resolve));
  child.send('collect');
  const { heap } = await collected;
  return { resident: residentBytes(child), heap };
}

export function residentBytes({ pid }) {
  const [, kilobytes] = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return Number(kilobytes) * 1024;
}

function watch(child) {
  running.add(child);
  child.once('close', (code) => {
    running.delete(child);
    if (code !== 0 && !child.killed) failed.push(child);
  });
  return child;
}

function programFile(name) {
  return fileURLToPath(new URL(`programs/${name}`, import.meta.url));
}
