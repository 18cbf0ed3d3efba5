// A load generator in its own process, with one request at a time per connection. It implements only a small
// part of HTTP/1.1 on plain sockets, to use little processor time.
//
// Its argument is a job as JSON (see `Job` in ../cells.mjs). Prints its result as JSON.

import net from 'node:net';
import { compileTemplate, responseLength } from './http-messages.mjs';

const job = JSON.parse(process.argv[2]);
const MAX_SAMPLES = 2_000_000;
const NOTHING = Buffer.alloc(0);

const samples = new Float64Array(MAX_SAMPLES);
let sampled = 0;
let done = 0;
let total = 0;
let failed = 0;
let firstFailure = null;
let measuring = false;
let running = true;

/** The time between two requests of a connection, for the given `rate`. */
const spacingMs = job.rate === undefined ? 0 : (1000 * job.connections) / job.rate;
const nextRequest = compileTemplate(job.request, job.keys ?? 1);

function connect(number) {
  const { port } = job.ports[number % job.ports.length];
  const socket = net.connect({ host: '127.0.0.1', port, noDelay: true });
  // So the process ends by itself after the report. `process.exit` can hang while V8 compiles.
  socket.unref();
  let sent = 0;
  let sentAt = 0;
  let dueAt = performance.now() + Math.random() * spacingMs;
  let pending = NOTHING;
  /** Answers to a fixed request nearly always have the same length, so it need not be searched again. */
  let usualLength = -1;

  const send = () => {
    sentAt = performance.now();
    socket.write(nextRequest(number, sent));
    sent += 1;
  };
  const next = () => {
    const wait = dueAt - performance.now();
    dueAt += spacingMs;
    if (wait > 1) setTimeout(send, wait);
    else send();
  };
  const finish = (isOk) => {
    total += 1;
    if (!isOk) {
      failed += 1;
      firstFailure ??= pending.toString('latin1').slice(0, 300);
    } else if (measuring) {
      if (sampled < MAX_SAMPLES) samples[sampled++] = performance.now() - sentAt;
      done += 1;
    }
    if (running) next();
    else socket.end();
  };
  socket.on('connect', next);
  socket.on('data', (chunk) => {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
    const length = pending.length === usualLength ? usualLength : responseLength(pending);
    if (length === 0) return;
    // "HTTP/1.1 200"
    const isOk = pending[9] === 50 && pending[10] === 48 && pending[11] === 48;
    finish(isOk);
    usualLength = length;
    pending = pending.length === length ? NOTHING : pending.subarray(length);
  });
  socket.on('error', (error) => {
    failed += 1;
    firstFailure ??= error.message;
  });
}

function report(startedAt) {
  if (done + failed === 0 && job.seconds !== undefined) return void setTimeout(report, 10, startedAt);
  measuring = false;
  running = false;
  const seconds = (performance.now() - startedAt) / 1000;
  const sorted = samples.subarray(0, sampled).sort();
  const at = (share) => sorted[Math.min(sampled - 1, Math.floor(sampled * share))] ?? null;
  const latency = { p50Ms: at(0.5), p99Ms: at(0.99) };
  const result = { seconds, perSecond: done / seconds, ...latency, total, failed, firstFailure };
  process.stdout.write(`${JSON.stringify(result)}\n`);
}

for (let number = 0; number < job.connections; number += 1) connect(number);

setTimeout(() => {
  measuring = true;
  const startedAt = performance.now();
  if (job.seconds !== undefined) setTimeout(report, job.seconds * 1000, startedAt);
  // Otherwise runs until its input ends.
  else process.stdin.on('end', () => report(startedAt)).resume();
}, job.warmUpSeconds * 1000);
