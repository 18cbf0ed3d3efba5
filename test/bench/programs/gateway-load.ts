// The guests of the gateway's benchmark. It runs in their network namespace. Its argument is a job as JSON.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { responseLength } from './http-messages.mjs';

export type Job =
  /** Puts a tap on br0, and prints the time in ms until its guest has an answer. */
  | { readonly type: 'first'; readonly tap: string; readonly address: string }
  /** Opens a long poll from each address, and holds them. */
  | { readonly type: 'polls'; readonly addresses: readonly string[] }
  /** Reads from each address in turn, and prints the median times in ms. */
  | {
      readonly type: 'reads';
      readonly addresses: readonly string[];
      readonly rounds: number;
      readonly keeps: boolean;
    }
  /** Takes bytes on a port. */
  | { readonly type: 'sink' }
  /** Sends to a sink, and prints the throughput. */
  | { readonly type: 'stream'; readonly to: string; readonly seconds: number };

/** In gigabits. */
export type Throughput = Readonly<Record<'perSecond' | 'perCpuSecond', number>>;

const SINK_PORT = 5001;
/** Both proxies limit a guest to 500 requests a second. */
const PAUSE_MS = 2;
const ATTEMPT_MS = 5;

async function open(localAddress: string): Promise<Socket> {
  const socket = connect({ host: '169.254.169.254', port: 80, localAddress, noDelay: true });
  await once(socket, 'connect');
  return socket;
}

async function get(socket: Socket, path: string): Promise<string> {
  socket.write(`GET ${path} HTTP/1.1\r\nHost: 169.254.169.254\r\nAccept: application/json\r\n\r\n`);
  let answer = Buffer.alloc(0);
  while (responseLength(answer) === 0) answer = Buffer.concat([answer, ...(await once(socket, 'data'))]);
  const text = answer.toString();
  if (!text.startsWith('HTTP/1.1 200')) throw new Error(text);
  return text;
}

/** A lost SYN is repeated only after a second, so each attempt has a connection of its own. */
async function first({ tap, address }: Extract<Job, { type: 'first' }>): Promise<number> {
  const started = performance.now();
  spawn('nsenter', ['--net=/proc/1/ns/net', 'ip', 'link', 'set', tap, 'master', 'br0']);
  for (;;) {
    const socket = connect({ host: '169.254.169.254', port: 80, localAddress: address });
    const isOpen = await Promise.race([once(socket, 'connect').then(() => true), sleep(ATTEMPT_MS, false)]);
    if (isOpen) await get(socket, '/self/node');
    socket.destroy();
    if (isOpen) return performance.now() - started;
  }
}

async function reads({ addresses, rounds, keeps }: Extract<Job, { type: 'reads' }>): Promise<number[]> {
  const kept = keeps ? await Promise.all(addresses.map(open)) : [];
  const times = addresses.map((): number[] => []);
  for (let round = 0; round < rounds; round += 1) {
    for (const [i, address] of addresses.entries()) {
      await sleep(PAUSE_MS);
      const started = performance.now();
      const socket = kept[i] ?? (await open(address));
      await get(socket, '/self/node');
      times[i]?.push(performance.now() - started);
      if (!keeps) socket.destroy();
    }
  }
  for (const socket of kept) socket.destroy();
  return times.map((list) => list.toSorted((a, b) => a - b)[list.length >> 1] ?? 0);
}

/** A veth delivers a frame within the sender's call. So its processor time covers the rules, whatever else is running. */
async function stream({ to, seconds }: Extract<Job, { type: 'stream' }>): Promise<Throughput> {
  const socket = connect({ host: to, port: SINK_PORT });
  const chunk = Buffer.alloc(2 ** 20);
  const [started, cpu] = [performance.now(), process.cpuUsage()];
  while (performance.now() - started < 1000 * seconds) if (!socket.write(chunk)) await once(socket, 'drain');
  const { user, system } = process.cpuUsage(cpu);
  const [gigabits, ms] = [(8 * socket.bytesWritten) / 1e9, performance.now() - started];
  socket.end();
  return { perSecond: gigabits / (ms / 1e3), perCpuSecond: gigabits / ((user + system) / 1e6) };
}

const job: Job = JSON.parse(process.argv[2] ?? '');
if (job.type === 'first') console.log(await first(job));
if (job.type === 'reads') console.log(JSON.stringify(await reads(job)));
if (job.type === 'stream') console.log(JSON.stringify(await stream(job)));
if (job.type === 'sink') createServer((socket) => socket.resume()).listen(SINK_PORT);
if (job.type === 'polls') {
  for (const address of job.addresses) {
    const socket = await open(address);
    const [, version] = /^x-metad-version: (\d+)/im.exec(await get(socket, '/self/node')) ?? [];
    socket.write(
      `GET /self/node?wait=true&timeout=600&prev_version=${version} HTTP/1.1\r\nHost: 169.254.169.254\r\n\r\n`,
    );
  }
}
