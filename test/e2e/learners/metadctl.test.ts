import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { EXAMPLES, findObstacle } from '../../harness/example-proxy.ts';
import { json, send } from '../../harness/http.ts';
import { metadctl, type Ran } from '../../harness/metadctl.ts';
import { METADCTL, ScriptProcess, testEnvironment } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

// metadctl and invited learners, with one voter. The tests build on each other.

const [BY_HAND, STAYS, GOES] = [2, 11, 12];
const PROXIES = join(import.meta.dirname, '../../../examples/proxies');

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

test('an invited learner does not claim to wait for an operator, and reports its load', async () => {
  expect(cluster.process(STAYS).log).not.toContain('waits to be added');
  const leaving = new AbortController();
  const waiting = send({
    port: cluster.node(STAYS).ports.metadata,
    path: '/?wait=true',
    signal: leaving.signal,
  });
  const row = new RegExp(`^${cluster.idOf(STAYS)} .* \\d+% +[1-9]\\d* +1$`, 'm');
  await waitUntil(async () => {
    for (let n = 0; n < 10; n += 1) await send({ port: cluster.node(STAYS).ports.metadata, path: '/' });
    return row.test(await ok('status'));
  }, 'the reads and the long poll');
  leaving.abort();
  await expect(waiting).rejects.toThrow('aborted');
});

test('update-learners.sh lists the learners for HAProxy', skipFor(findObstacle(EXAMPLES[1])), async () => {
  const folder = cluster.scratch('haproxy');
  const [config, reloads] = [join(folder, 'haproxy.cfg'), join(folder, 'reloads')];
  const example = readFileSync(join(PROXIES, 'haproxy.cfg'), 'utf8');
  const below = (line: string) => example.replaceAll('# learners: 8080\n', `$&  server ${line}\n`);
  writeFileSync(config, below('learner-7 127.0.0.7:8080'));
  const update = (command: string, ...reload: string[]) => {
    writeFileSync(join(folder, 'metadctl'), `#!/bin/sh\n${command}`, { mode: 0o755 });
    const env = { ...testEnvironment({}), PATH: `${folder}:${process.env.PATH}` };
    return spawnSync(join(PROXIES, 'update-learners.sh'), [config, ...reload], { env }).status;
  };
  const real = `exec "${process.execPath}" "${METADCTL}" "$@" ${cluster.endpoints(1).join(' ')}`;
  const reload = ['sh', '-c', `echo reloaded >>"${reloads}"`];
  expect(update('exit 1', ...reload)).toBe(1);
  expect(readFileSync(config, 'utf8')).toContain('learner-7 ');
  expect([update(real, 'false'), update(real, ...reload), update(real, ...reload)]).toEqual([1, 0, 0]);
  expect(readFileSync(config, 'utf8')).toBe(below(`learner-${cluster.idOf(STAYS)} 127.0.0.1:8080`));
  expect(readFileSync(reloads, 'utf8')).toBe('reloaded\n');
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

test('a learner that has missed many writes gets a snapshot, although the log still has them', async () => {
  await cluster.stop(STAYS);
  const raw = async () => json(await cluster.manage(1, 'GET', '/v1/cluster/status'));
  const { purged: before } = Object(await raw()).Ok;
  for (let n = 0; n < 8; n += 1) await cluster.write(1, 'large', String(n).repeat(1_000_000));
  await cluster.start(STAYS);
  await waitUntil(() => cluster.process(STAYS).log.includes('installed a snapshot'), 'a snapshot');
  expect(await raw()).toMatchObject({ Ok: { purged: before } });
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
