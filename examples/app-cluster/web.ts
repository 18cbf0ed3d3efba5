// One nginx server of the group `shop`. It registers its host, and runs metad-agent until it is stopped. README.md explains it.

import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { folderOf, manage, number, report, runAgent } from './agent.ts';

const name = `web-${number}`;
const ip = `127.0.2.${number}`;
const listen = `${ip}:${process.env.WEB_PORT ?? 8090}`;
const confdir = join(import.meta.dirname, 'web');
// conf.d/nginx.toml runs the script in this folder. Debian keeps nginx outside a user's PATH.
process.env.PATH = `${confdir}:${process.env.PATH}:/usr/sbin`;

const pidFile = join(folderOf(name), 'nginx.pid');
// The pid from an earlier run may now belong to another process.
rmSync(pidFile, { force: true });

try {
  await manage.hosts.put(name, {
    addresses: [ip],
    profiles: ['shop'],
    mapping: { node: `/nodes/${name}`, shop: '/clusters/shop' },
    data: { listen },
  });
  await runAgent(name, ip, [
    ...['--confdir', confdir, '--group'],
    ...['--health-cmd', `test ! -e drain && curl -fsS -m 1 --noproxy '*' http://${listen}/`],
    // reload-nginx returns only when the new configuration is in use.
    ...['--health-delay', '0s', '--health-grace', '3s'],
  ]);
} catch (error) {
  report(name, error);
} finally {
  manage.close();
  // The file is empty if nginx has only checked its configuration, and the pid 0 would mean this process group.
  const pid = existsSync(pidFile) ? Number(readFileSync(pidFile, 'utf8')) : 0;
  if (pid > 0) process.kill(pid);
}
