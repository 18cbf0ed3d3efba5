import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, type Ran } from '../../harness/metadctl.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// metadctl and invited learners, with one voter. The tests build on each other.

const [BY_HAND, STAYS, GOES] = [2, 11, 12];

const cluster = useCluster();
const status = () => cluster.client([1]).cluster.status();

function through(node: number, line: string): Promise<Ran> {
  return metadctl(...line.split(' '), '--endpoints', `127.0.0.1:${cluster.node(node).ports.manage}`);
}

async function ok(line: string, node = 1): Promise<string> {
  const ran = await through(node, line);
  expect(ran).toMatchObject({ code: 0 });
  return ran.output;
}

beforeAll(async () => {
  await cluster.form(1);
});

let invitation = '';

test('invite explains its string, and revoke ends it', async () => {
  const made = await ok('member invite');
  expect(made).toMatch(
    /^\S+\n\nThis is the invitation \w{12}, for 1 learner\. It expires at .*\n.*secret.*metad --invitation_file FILE\n.*loopback.*--advertise_cluster\.\n$/,
  );
  const id = (await ok('invitation list -o value')).trim();
  expect(await ok('invitation list')).toMatch(new RegExp(`\\n${id} +valid +0 of 1 +0 .* UTC +1d +- `));
  expect(await ok(`invitation revoke ${id}`)).toContain(
    'Learners that already joined with it remain members',
  );
  expect(await ok('invitation list')).toContain(`${id}  revoked`);
  expect(await through(1, 'invitation revoke 0123456789ab')).toEqual({
    code: 3,
    output: expect.stringContaining('there is no invitation 0123456789ab'),
  });
  expect(await through(1, `invitation revoke ${made.split('\n')[0]}`)).toEqual({
    code: 2,
    output: 'metadctl: expected the 12 hex digits of an invitation; see metadctl invitation list\n',
  });
});

test.each(['--uses 0', '--uses 1.5', '--expires soon', '--remove_after 10'])(
  'invite refuses %s',
  async (flag) => {
    expect(await through(1, `member invite ${flag}`)).toEqual({
      code: 2,
      output: expect.stringContaining('expected a'),
    });
  },
);

test('learners join with the value of invite', async () => {
  const text = await ok(
    'member invite --uses never --expires unlimited --remove_after never --reports -o value',
  );
  const made = JSON.parse(await ok('invitation list -o json')).at(-1);
  expect(made).toMatchObject({
    uses: null,
    expires: null,
    removeAfterSeconds: null,
    reports: true,
    tokens: false,
  });
  invitation = made.id;
  await cluster.addInvited(STAYS, text);
  await cluster.start(STAYS);
  const { members } = JSON.parse(await ok('status --wait -o json'));
  expect(members[1]).toMatchObject({ id: cluster.idOf(STAYS), role: 'learner', invitation, absent: false });
  expect(await ok('erase /nothing --yes --force')).toContain(
    'All nodes have finished. Earlier backups and removed nodes still',
  );
});

test('an invited learner is not promoted, replaced or moved', async () => {
  const id = cluster.idOf(STAYS);
  for (const [line, reason] of [
    [`member promote ${id}`, "can't vote"],
    [`member replace ${id} 5 127.0.0.1:1`, "can't be replaced"],
    [`member move ${id}=127.0.0.1:1`, 'has no address'],
  ] as const)
    expect(await through(1, line)).toEqual({
      code: 1,
      output: expect.stringContaining(
        `metadctl: node ${id} is an invited learner (a read-only node that has joined with an invitation), which ${reason}`,
      ),
    });
});

test('status --wait waits for an invited learner that restarts', async () => {
  const id = cluster.idOf(STAYS);
  await cluster.stop(STAYS);
  const waiting = new ScriptProcess(METADCTL, ['status', '--wait', ...cluster.endpoints(1)], {});
  await waitUntil(
    () => waiting.log.includes(`waiting for node ${id}: an invited learner is absent`),
    'the reason',
  );
  await cluster.start(STAYS);
  expect((await waiting.exited).code).toBe(0);
  expect(waiting.log).toMatch(new RegExp(`^${id} (?!.*absent)`, 'm'));
});

test('an absent learner is a warning, also for a learner that was added by hand', async () => {
  await cluster.add(BY_HAND, '--standby');
  cluster.launch(BY_HAND);
  await cluster.addInvited(GOES, (await ok('member invite --remove_after 1h -o value')).trim());
  await cluster.start(GOES);
  await cluster.listening(BY_HAND);
  await ok(`member add ${BY_HAND} ${cluster.node(BY_HAND).addr} --learner`);
  const id = cluster.idOf(GOES);
  await cluster.stop(GOES);
  await waitUntil(async () => (await status()).links[id] === false, 'the end of its link');
  for (const node of [1, BY_HAND]) {
    expect(await ok('status --wait --ignore-absent', node)).toMatch(
      new RegExp(`^${id} .* absent for \\w+, removal in (\\d+m|1h)$`, 'm'),
    );
    const findings: { test: string; fault?: string }[] = JSON.parse(await ok('check health -o json', node));
    expect(
      findings.filter(({ test }) => test === 'learners' || test === 'links').map(({ fault }) => fault),
    ).toEqual([`1 of 2 invited learners absent: node ${id}`]);
  }
});

test('erase names the absent learner, and does not wait for it', async () => {
  const id = cluster.idOf(GOES);
  expect(await through(1, 'erase /nothing --yes --force')).toEqual({
    code: 5,
    output: expect.stringMatching(
      new RegExp(
        `\\nnode ${id}: is an absent invited learner .*\\nmetadctl: node ${id} may still have the values`,
      ),
    ),
  });
});

test('a voter that leaves is a reason to revoke the valid invitations', async () => {
  expect(await ok(`member promote ${BY_HAND}`)).not.toContain('warning');
  expect(await ok(`member remove ${BY_HAND}`)).toContain(
    `warning: learners that join with the existing invitations (${invitation}) still trust the key of node ${BY_HAND}.`,
  );
});

test('remove warns only if the invitation would admit the learner again', async () => {
  expect(await ok(`member remove ${cluster.idOf(GOES)}`)).not.toContain('warning');
  expect(await ok(`member remove ${cluster.idOf(STAYS)}`)).toContain(
    `metadctl invitation revoke ${invitation}\n`,
  );
});

test('remove deletes the pass of a learner that was removed for absence', async () => {
  await cluster.addInvited(GOES, await ok('member invite --remove_after 1s -o value'));
  await cluster.start(GOES);
  const id = cluster.idOf(GOES);
  await cluster.stop(GOES);
  await waitUntil(async () => (await status()).invited?.[id] === undefined, 'its removal');
  expect(await ok(`member remove ${id}`)).toContain(`node ${id} had already left`);
  expect(await ok(`member remove ${id}`)).toContain(`node ${id} is not a member`);
});
