import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { missingGo } from '../../harness/agent.ts';
import { Guest } from '../../harness/agent-guest.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong, SEED } from '../../runner/effort.ts';
import { LINUX_ONLY, skipFor } from '../../runner/skips.ts';

const cluster = useCluster();
const words = (line: string) => [...line.split(' '), ...cluster.endpoints(1)];

/** With `/self`, these are more paths than a node keeps for an address of a range. */
const PARTS = ['a', 'b', 'c', 'd'];

const STEP = fc.record({
  part: fc.constantFrom(...PARTS),
  isGood: fc.boolean(),
  restart: fc.constantFrom('nothing', 'agent', 'node'),
});

test('a rollout passes only when the files of all watched paths are right', {
  ...LINUX_ONLY,
  ...skipFor(missingGo),
}, async () => {
  await cluster.form(1);
  const manage = cluster.client();
  await manage.data.merge('/site', Object.fromEntries(PARTS.map((part) => [part, { value: 'good' }])));
  await metadctlOk(...words('range replace 127.0.1.0/24 --path site=/site'));
  await manage.hosts.put('web', { addresses: ['127.0.2.1'], mapping: { site: '/site' } });
  const guests = ['127.0.1.1', '127.0.2.1'].map((address) => new Guest(cluster.scratch('guest'), address));
  for (const guest of guests) {
    onTestFinished(() => guest.close());
    guest.keep('all', { keys: ['/self/site'] });
    const check_cmd = 'sleep 0.2; grep -q good {{.src}}';
    for (const part of PARTS)
      guest.keep(part, { prefix: `/site/${part}`, keys: ['/value'], check_cmd }, '{{getv "/value"}}');
    await guest.connect([cluster.node(1).ports.metadata]);
    await guest.start('--watch');
  }

  const steps = await fc.sample(STEP, { seed: SEED, numRuns: isLong ? 30 : 4 });
  for (const [index, { part, isGood, restart }] of steps.entries()) {
    const value = `${isGood ? 'good' : 'bad'}-${index}`;
    if (restart === 'agent') for (const guest of guests) await guest.kill();
    const { version } = await manage.data.merge(`/site/${part}/value`, value);
    if (restart === 'agent') for (const guest of guests) await guest.start('--watch');
    if (restart === 'node') {
      await cluster.kill9(1);
      await cluster.start(1);
    }
    const wanted = isGood ? 'applied' : 'failed';
    const untrue = new Set<string>();
    await waitUntil(async () => {
      const { hosts } = await manage.audience.rollout(version, {
        applied: true,
        states: ['applied', 'failed'],
      });
      const states = guests.map((guest) => {
        const state = hosts.find(({ address }) => address === guest.address)?.state;
        if (state === 'applied' && guest.read(part) !== value) untrue.add(guest.address);
        return state;
      });
      return untrue.size > 0 || states.every((state) => state === wanted);
    }, `both guests to be ${wanted} in step ${index}`);
    expect([...untrue], JSON.stringify(steps.slice(0, index + 1))).toEqual([]);
    if (!isGood) await manage.undo(version);
  }
});
