import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl } from '../../harness/metadctl.ts';

// Each place that takes a duration takes all units. A bare number has the meaning of its place.

const cluster = useCluster();

const run = (line: string) => metadctl(...line.split(' '), ...cluster.endpoints(1));

async function shown(line: string) {
  const ran = await run(`${line} -o json`);
  expect(ran, line).toMatchObject({ code: 0 });
  return JSON.parse(ran.output);
}

beforeAll(async () => {
  await cluster.form(1, '--max_wait_timeout', '0.04d');
  await shown('identity setup --issuer https://id.example.com --algorithms ES256');
});

test.each([
  ['1h30m', 5400],
  ['1.5h', 5400],
  ['0.5d', 43_200],
  ['0.125w', 75_600],
  ['0.001y', 31_536],
  ['7200000ms', 7200],
])('%s is %i seconds in each flag and file', async (text, seconds) => {
  const lifeOf = ({ created, expires }: Record<'created' | 'expires', string>) =>
    (Date.parse(expires) - Date.parse(created)) / 1000;
  const invitation = await shown(`member invite --expires ${text} --remove_after ${text}`);
  expect([lifeOf(invitation), invitation.removeAfterSeconds]).toEqual([seconds, seconds]);
  expect(await shown(`identity setup --rotation ${text}`)).toMatchObject({ rotation: seconds });
  expect(await shown(`rollout 1 --active ${text} --timeout ${text}`)).toMatchObject({ complete: true });
  await shown(`network set red --max_lag ${text}`);
  const file = join(cluster.scratch('fleet'), 'fleet.yaml');
  writeFileSync(file, `networks:\n  blue:\n    maxLag: ${text}\n`);
  expect(await run(`apply ${file} --yes`)).toMatchObject({ code: 0 });
  for (const name of ['red', 'blue'])
    expect(await shown(`network show ${name}`)).toMatchObject({ maxLag: seconds });
});

test.each([
  ['rollout 1 --active 1d', 0, ''],
  ['rollout 1 --active 1000', 0, ''],
  ['rollout 1 --active 999', 2, 'expected a duration from 1s to'],
  ['rollout 1 --active 366d', 2, 'expected a duration from 1s to'],
  // A timer would overflow, and end the wait at once.
  ['rollout 1 --timeout 25d', 2, 'expected a duration from 1s to 1440m'],
  ['network set red --max_lag 86400', 0, ''],
  ['network set red --max_lag 2d', 2, 'Expected 0 to 86400 seconds'],
  ['member invite --expires 90', 2, 'expected a duration such as'],
  ['member invite --remove_after 0s', 2, 'expected a duration such as'],
  ['member invite --remove_after 1500ms', 1, 'expected a duration in whole seconds'],
  ['identity setup --lifetime 90', 2, 'Expected a duration such as'],
  ['identity setup --lifetime 90500ms', 2, 'Expected a duration of whole seconds'],
])('%s ends with %i', async (line, code, text) => {
  expect(await run(line)).toEqual({ code, output: expect.stringContaining(text) });
});
