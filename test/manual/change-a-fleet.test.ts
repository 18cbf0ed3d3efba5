import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { claimedVersion } from '../../packages/metad-api/src/client/claim.ts';
import { missingGo } from '../harness/agent.ts';
import { Guest } from '../harness/agent-guest.ts';
import { useCluster } from '../harness/cluster.ts';
import { metadctl } from '../harness/metadctl.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { ROOT } from '../runner/parts.ts';
import { LINUX_ONLY, skipFor } from '../runner/skips.ts';
import { read } from './markdown.ts';

// Follows the page with a node and two agents. `vitest -u` writes the output of its commands into it.

const PAGE = 'docs/guide/change-a-fleet.md';
/** The page shows 10.0.0.11 for 127.0.1.1. Both have the same length, so columns stay aligned. */
const ADDRESSES = { 'web-1': '127.0.1.1', 'web-2': '127.0.1.2' };

const cluster = useCluster();
const guests = new Map<string, Guest>();
const exitCodes: (number | null)[] = [];

/** A guest's folder stands for /etc/confd and /etc. The system tests cover the package and its service. */
function runIn(guest: Guest, commands: string): string {
  const local = commands.replace(/\/etc(\/confd)?(?=\/)/g, guest.folder);
  return execFileSync('bash', ['-ec', `apt() { :; }; systemctl() { :; }\n${local}`], { encoding: 'utf8' });
}

async function startAgents(commands: string): Promise<void> {
  for (const guest of guests.values()) {
    runIn(guest, commands);
    await guest.connect([cluster.node(1).ports.metadata]);
    await guest.start('--watch');
  }
  await untilClaimed(await cluster.version(1));
}

/** A reader takes longer to type the next command than the agents take to answer a change. */
async function untilClaimed(version: number): Promise<void> {
  const { audience } = cluster.client();
  await waitUntil(async () => {
    const { requests } = await audience.requests({});
    return requests.filter(({ claim }) => claim && claimedVersion(claim) === version).length === guests.size;
  }, `the claims for version ${version}`);
}

async function outputOf(line: string): Promise<string> {
  const [, name = '', command = ''] = /^root@(.+):~# (.+)/.exec(line) ?? [];
  const guest = guests.get(name);
  if (guest !== undefined) return runIn(guest, command);
  const args = line.replace('$ metadctl ', '').split(' ');
  if (args[0] === 'rollout') await untilClaimed(Number(args[1]));
  const { code, output } = await metadctl(...args, ...cluster.endpoints(1));
  if (args[0] === 'rollout') exitCodes.push(code);
  else expect(code, output).toBe(0);
  return steady(output);
}

/** Replaces what differs between runs. An agent is not "waiting" in the moment between two long polls. */
function steady(output: string): string {
  return output
    .replace(/(waiting; )?it has failed/g, 'waiting; it has failed')
    .replaceAll('127.0.1.', '10.0.0.1')
    .replace(/\b\d+[sm] ago +/g, '0s ago  ')
    .replace(/ASKED +/, 'ASKED   ')
    .replace(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC .*/g, '2027-01-31 09:30:00 UTC  ann (10.0.0.9)');
}

test(`${PAGE} shows what its commands print`, { ...LINUX_ONLY, ...skipFor(missingGo) }, async () => {
  await cluster.form(1);
  for (const [name, address] of Object.entries(ADDRESSES)) {
    expect((await metadctl('host', 'add', name, address, ...cluster.endpoints(1))).code).toBe(0);
    const guest = new Guest(cluster.scratch(name), address);
    onTestFinished(() => guest.close());
    guests.set(name, guest);
  }

  let page = '';
  for (const part of read(PAGE).split(/(^```\w+\n.*?^```$)/ms)) {
    if (part.startsWith('```sh')) await startAgents(part.replace(/^```.*/gm, ''));
    if (!part.startsWith('```console')) {
      page += part;
      continue;
    }
    page += '```console\n';
    for (const line of part.match(/^(\$|root@\S+#) .*/gm) ?? []) page += `${line}\n${await outputOf(line)}`;
    page += '```';
  }
  await expect(page).toMatchFileSnapshot(join(ROOT, PAGE));
  expect(exitCodes).toEqual([0, 1, 0]);
});
