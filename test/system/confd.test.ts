import { expect, onTestFinished, test } from 'vitest';
import { waitUntil } from '../harness/wait-until.ts';
import { commandsIn } from './document.ts';
import { needs } from './needs.ts';
import { Terminals } from './terminals.ts';

// Runs the example for confd as its README says. Only some versions of confd have the backend metad.

test(
  'confd writes each change to its file, also after its node is killed',
  await needs('confd'),
  async () => {
    const terminals = await Terminals.open();
    onTestFinished(() => terminals.close());
    await terminals.run('rm -f /tmp/app.conf');
    const [block = ''] = commandsIn('examples/confd/README.md');
    const [cluster = '', confd = '', change = ''] = block.trim().split('\n');
    await terminals.start(cluster, 'Ctrl-C stops');
    await terminals.start(confd, 'has been updated');
    expect(await terminals.run('cat /tmp/app.conf')).toContain('# web-1.shop.internal, release 2.4.1\n');
    await terminals.run(change);
    await terminals.untilSuccess(`grep 'release 3[.]0[.]0$' /tmp/app.conf`);

    const [, node] = await waitUntil(
      async () => /:808([012])\b/.exec(await terminals.run('ss -Htn state established')),
      "confd's node",
    );
    await terminals.killListener(8080 + Number(node));
    await terminals.run(
      'metadctl put /clusters/shop/release 3.1.0 --endpoints 127.0.0.1:9611,127.0.0.1:9612',
    );
    await terminals.untilSuccess(`grep 'release 3[.]1[.]0$' /tmp/app.conf`);
  },
);
