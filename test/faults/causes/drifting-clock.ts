import { openSync, readSync } from 'node:fs';

// Runs in each thread of a node, and makes its clocks wrong as `DriftingClocks` says in the file FAULT_DRIFT.

const file = openSync(process.env.FAULT_DRIFT ?? '', 'r');
const numbers = new Float64Array(4);
const [wall, monotonic] = [Date.now, performance.now.bind(performance)];

function readDrift() {
  readSync(file, numbers, { position: 0 });
  const [since = 0, errorMs = 0, slew = 0, suspendedMs = 0] = numbers;
  return { errorMs: errorMs + (wall() - since) * slew, suspendedMs };
}

const suspendedBefore = readDrift().suspendedMs;
const errorBefore = readDrift().errorMs;
let latest = 0;

Date.now = () => Math.floor(wall() + readDrift().errorMs);
performance.now = () => {
  const { errorMs, suspendedMs } = readDrift();
  latest = Math.max(latest, monotonic() + errorMs - errorBefore - (suspendedMs - suspendedBefore));
  return latest;
};
