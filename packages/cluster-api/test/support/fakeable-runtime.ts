import { type Runtime, SYSTEM_RUNTIME } from '../../src/process/runtime.ts';

/** Unlike `SYSTEM_RUNTIME`, this follows `vi.useFakeTimers`. */
export const FAKEABLE_RUNTIME: Runtime = {
  now: () => performance.now(),
  random: SYSTEM_RUNTIME.random,
  soon: (action) => timerOf(setImmediate(action), clearImmediate),
  after: (ms, action) => timerOf(setTimeout(action, ms), clearTimeout),
  every: (ms, action) => timerOf(setInterval(action, ms), clearInterval),
};

function timerOf<Handle>(handle: Handle, clear: (handle: Handle) => void) {
  return { cancel: () => clear(handle) };
}
