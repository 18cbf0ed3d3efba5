import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { reservePorts } from '../harness/ports.ts';
import { end, start } from './processes.mjs';

const READY_LIMIT_MS = 60_000;

/** The first line of `etcd --version`, or null if etcd is not on the PATH. */
export function etcdVersion() {
  const { status, stdout } = spawnSync('etcd', ['--version'], { encoding: 'utf8' });
  return status === 0 ? (stdout.split('\n')[0] ?? '') : null;
}

/**
 * Starts three members with default settings. `advertise` maps a peer port to the port that peers connect to, and
 * `wrapper` maps it to a command that runs the member.
 */
export async function startEtcd(dir, advertise, wrapper, extraFlags) {
  const ports = await reservePorts(6);
  const members = [0, 1, 2].map((i) => ({ name: `m${i}`, client: ports[2 * i], peer: ports[2 * i + 1] }));
  const url = (port) => `http://127.0.0.1:${port}`;
  for (const member of members) member.advertised = (await advertise?.(member.peer)) ?? member.peer;
  const cluster = members.map(({ name, advertised }) => `${name}=${url(advertised)}`).join(',');
  for (const member of members) {
    const { name, client, peer } = member;
    const flags = {
      name,
      'data-dir': join(dir, name),
      'listen-client-urls': url(client),
      'advertise-client-urls': url(client),
      'listen-peer-urls': url(peer),
      'initial-advertise-peer-urls': url(member.advertised),
      'initial-cluster': cluster,
      logger: 'zap',
      'log-level': 'error',
    };
    const args = Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value]);
    const [program, ...rest] = [...(wrapper?.(peer) ?? []), 'etcd', ...args, ...(extraFlags ?? [])];
    member.child = start(program, rest);
  }
  return {
    members,
    children: members.map(({ child }) => child),
    leader: await findLeader(members),
    stop: () => Promise.all(members.map(({ child }) => end(child, 'SIGTERM'))),
  };
}

/** Starts a cluster of one member with default settings. */
export async function startSingleEtcd(dir) {
  const [client = 0, peer = 0] = await reservePorts(2);
  const [clientUrl, peerUrl] = [client, peer].map((port) => `http://127.0.0.1:${port}`);
  const child = start('etcd', [
    ...['--data-dir', join(dir, 'etcd'), '--log-level', 'error', '--initial-cluster', `default=${peerUrl}`],
    ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
    ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
  ]);
  await findLeader([{ client, child }]);
  return { port: client, manage: client, child };
}

/** Waits for a leader and returns it. */
async function findLeader(members) {
  for (const deadline = Date.now() + READY_LIMIT_MS; Date.now() < deadline; await sleep(100)) {
    const found = await Promise.all(members.map((member) => leadsItself(member).catch(() => false)));
    const leader = members[found.indexOf(true)];
    if (leader !== undefined) return leader;
  }
  throw new Error(`etcd has no leader:\n${members.map(({ child }) => child.log).join('\n')}`);
}

async function leadsItself({ client }) {
  const answer = await fetch(`http://127.0.0.1:${client}/v3/maintenance/status`, {
    method: 'POST',
    body: '{}',
  });
  const { leader, header } = await answer.json();
  return leader !== undefined && leader === header.member_id;
}
