import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { stepsIn } from '../manual/markdown.ts';
import { Machines } from './machines.ts';
import { RELEASE, sh } from './shell.ts';

const SERVERS = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4'];
const OPERATOR = '10.0.0.9';
const RECOVER = 'docs/guide/recover.md';

// The guide's commands run as they are written, on Debian servers that `metadctl init` has set up.
describe('the guide', () => {
  let machines: Machines;
  const operate = (commands: string): Promise<string> => machines.run(OPERATOR, commands);
  const follow = async (page: string, heading: string): Promise<void> => {
    for (const { command } of stepsIn(page, heading)) await operate(command);
  };
  const stop = (...ids: number[]): Promise<string> =>
    operate(ids.map((id) => `ssh root@10.0.0.${id} systemctl stop metad`).join('\n'));

  beforeAll(async () => {
    machines = await Machines.connect();
    return () => machines.stop();
  });

  beforeAll(async () => {
    for (const address of [...SERVERS, OPERATOR]) await machines.add(address);
    for (const address of SERVERS) machines.start(address);
    await sh(`cp ${RELEASE}/metad_*_amd64.deb ${machines.rootOf(OPERATOR)}/root`);
    for (const address of SERVERS)
      await operate(`until ssh -o ConnectTimeout=1 root@${address} true; do sleep 0.2; done`);
    await operate(`
      apt install -y ./metad_*_amd64.deb
      metadctl init 10.0.0.1 10.0.0.2 10.0.0.3 --ssh root --package metad_*_amd64.deb
      metadctl put /roles/web/port 8080
    `);
  });

  afterEach(async () => {
    await operate('metadctl status --wait && metadctl check health');
    expect(await operate('metadctl get /roles/web/port')).toBe('8080\n');
  });

  test('Renew the certificates', async () => {
    await follow('docs/guide/keep-it-running.md', '## Renew the certificates');
    await operate('until ssh root@10.0.0.3 journalctl --unit metad | grep reloaded; do sleep 1; done');
  });

  test('The data of a node is lost', () => follow(RECOVER, '### Its data is lost'));

  test('The quorum is lost', async () => {
    await stop(2, 3);
    await follow(RECOVER, '## The quorum is lost');
  });

  test('A machine is lost', async () => {
    await stop(3);
    await follow(RECOVER, '### Its machine is lost');
    expect(await operate('metadctl status')).toMatch(/^4 +10\.0\.0\.4:21001 +(follower|leader)/m);
  });
});
