import { SHARED_PATH } from '../../../examples/learner-capacity/fleet.ts';
import { median, until } from '../cells.mjs';
import { Holder } from '../holder.mjs';
import { end } from '../processes.mjs';
import { startBare } from './comparison.ts';
import { type FleetNode, SELF_AS_JSON, urlOf } from './servers.ts';

let changes = 0;

/** Holds one long poll of `/self` for each of the first `count` hosts, while `meanwhile` runs. */
export async function whileWaiting<T>(
  { port, count, held }: { port: number; count: number; held: () => Promise<number> },
  meanwhile: (holder: Holder) => Promise<T>,
): Promise<T> {
  const holder = new Holder();
  try {
    await holder.hold({ port, path: '/self?timeout=600&wait=true', count });
    await until(async () => (await held()) === count, { what: `${count} long polls`, everyMs: 100 });
    return await meanwhile(holder);
  } finally {
    holder.stop();
  }
}

function lastResponseMs(waits: Parameters<typeof whileWaiting>[0], trigger: object): Promise<number> {
  return whileWaiting(waits, async (holder) => {
    const { lastMs, firstFailure } = await holder.releaseAll(trigger);
    if (firstFailure !== null) throw new Error(`a long poll failed: ${firstFailure}`);
    return lastMs;
  });
}

/** Changes one shared value. Returns the milliseconds until the last waiting host has its response. */
export function wakeMs(node: FleetNode, count: number): Promise<number> {
  changes += 1;
  const path = `/v1/data${SHARED_PATH}/setting-0`;
  const write = { port: node.manage, method: 'PUT', path, body: `"release-${changes}"` };
  return lastResponseMs({ port: node.port, count, held: () => node.metric('metad_waiters') }, write);
}

/** Compares `wakeMs` with a bare server. */
export async function measureStorm(
  node: FleetNode,
  { count, passes }: { readonly count: number; readonly passes: number },
): Promise<{ readonly bareMs: number; readonly ownMs: number }> {
  const bare = await startBare(node, { from: 0, count }, SELF_AS_JSON);
  const bareHeld = async () => Number(await (await fetch(`${urlOf(bare.port)}/held`)).text());
  const [bareMs, ownMs]: [number[], number[]] = [[], []];
  for (let pass = 0; pass < passes; pass += 1) {
    const release = { port: bare.port, method: 'POST', path: '/release', body: '' };
    bareMs.push(await lastResponseMs({ port: bare.port, count, held: bareHeld }, release));
    ownMs.push(await wakeMs(node, count));
  }
  await end(bare.child, 'SIGKILL');
  return { bareMs: median(bareMs), ownMs: median(ownMs) };
}
