// One member of an application cluster. It joins, runs metad-agent until it is stopped, and leaves. README.md explains it.

import { randomBytes } from 'node:crypto';
import { manage, number, report, runAgent } from './agent.ts';

const HOSTS = '/clusters/db/hosts';
const name = `db-${number}`;
const ip = `127.0.1.${number}`;
const entry = `${HOSTS}/${name}`;

/** The entry and the host are one write, so the peers never list a member that cannot read its own configuration. */
async function joinCluster(): Promise<void> {
  const host = {
    addresses: [ip],
    mapping: { hosts: HOSTS, host: entry },
    rules: [
      { path: HOSTS, mode: 1 },
      { path: `${HOSTS}/*/token`, mode: 0 },
      { path: `${entry}/token`, mode: 1 },
    ],
  };
  await manage.batch({
    do: [
      { put: `/v1/data${entry}`, value: { name, ip, port: '7000', token: randomBytes(8).toString('hex') } },
      { put: `/v1/hosts/${name}`, value: host },
    ],
  });
}

async function leaveCluster(): Promise<void> {
  await manage.batch({ do: [{ delete: `/v1/hosts/${name}` }, { delete: `/v1/data${entry}` }] });
}

try {
  await joinCluster();
  console.log(`${name} has joined as ${ip}`);
  await runAgent(name, ip, ['--confdir', import.meta.dirname]).catch((error) => report(name, error));
  await leaveCluster();
  console.log(`${name} has left`);
} catch (error) {
  report(name, error);
} finally {
  manage.close();
}
