// One member of the application. It registers itself, follows its release, and reports each release that it has applied.

import { once } from 'node:events';
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { MetadManageClient } from '@metad/metad-api/client';

const {
  MANAGE = 'http://127.0.0.1:9611,http://127.0.0.1:9612,http://127.0.0.1:9613',
  METADATA_PORTS = '8080,8081,8082',
} = process.env;
const number = process.argv[2] ?? '1';
// A node identifies a guest by its source address.
const [name, localAddress] = [`shop-${number}`, `127.0.2.${number}`];
const ports = METADATA_PORTS.split(',');

const manage = new MetadManageClient({ endpoints: MANAGE.split(',') });
await manage.hosts.put(name, { addresses: [localAddress], mapping: { app: '/apps/shop' } });
manage.close();

for (let [version, release, failures] = ['0', '', 0]; ;) {
  try {
    const query = `wait=true&timeout=10&prev_version=${version}&applied=${version}`;
    const url = `http://127.0.0.1:${ports[failures % ports.length]}/self/app/release?${query}`;
    const [response] = await once(
      get(url, { localAddress, signal: AbortSignal.timeout(20_000) }),
      'response',
    );
    const body = await text(response);
    if (response.statusCode !== 200 && response.statusCode !== 404) throw new Error(body);
    if (response.statusCode === 200 && body !== release) {
      release = body;
      console.log(`${name} runs release ${release}`);
    }
    version = response.headers['x-metad-version'];
  } catch {
    failures += 1;
    await sleep(200);
  }
}
