import { writeFileSync } from 'node:fs';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { Database } from '../../../test/harness/sqlite.ts';
import { TestNode } from './support/test-node.ts';

const [HOST, MAPPED, IN_RANGE] = ['10.1.0.1', '10.1.0.2', '10.2.0.1'];

/** The rows whose names contain this belong to other machines. They sort before or after the guests' own rows. */
const OTHER = /other|^(10\.0|99\.0)\./;

async function sample(usesFeatures: boolean) {
  const node = new TestNode();
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }]);
  const mapping = { site: '/site' };
  await node.write('PUT', '/v1/data/site', { dns: 'right' });
  await node.write('PUT', '/v1/hosts/guest', { addresses: [HOST], mapping });
  await node.write('PUT', `/v1/mapping/${MAPPED}`, mapping);
  if (usesFeatures) await node.write('PUT', '/v1/ranges/10.2.0.0/16', { mapping });
  for (const [name, prefix] of [
    ['a-other', '10.0.0'],
    ['z-other', '99.0.0'],
  ]) {
    const features = {
      session: 'required',
      tenant: name,
      profiles: [name],
      cloudInit: { 'user-data': '#!/bin/sh' },
    };
    if (usesFeatures) await node.write('PUT', `/v1/profiles/${name}`, {});
    if (usesFeatures) await node.write('PUT', `/v1/ranges/${prefix}.128/25`, { mapping });
    await node.write('PUT', `/v1/hosts/${name}`, {
      addresses: [`${prefix}.1`],
      ...(usesFeatures && features),
    });
  }
  const stored = Buffer.from(node.replica.stored());
  const copy = `${node.replica.file}-copy`;
  writeFileSync(copy, stored);
  const db = new Database(copy);
  const rows = db.prepare('SELECT kind, name FROM registry').all() as { kind: string; name: string }[];
  db.close();
  return { stored, keys: rows.filter(({ name }) => OTHER.test(name)).map(({ kind, name }) => kind + name) };
}

test.for([false, true])(
  'a damaged record of another machine refuses no guest, with ranges, tenants and sessions: %s',
  async (usesFeatures) => {
    const { stored, keys } = await sample(usesFeatures);
    expect(keys).toContain(usesFeatures ? 'sessiona-other' : 'memberdefault/z-other');
    const refused: string[] = [];
    for (const key of keys) {
      // The key is in the table and in each index.
      for (let at = stored.indexOf(key); at >= 0; at = stored.indexOf(key, at + 1)) {
        const damaged = Buffer.from(stored);
        const last = at + key.length - 1;
        damaged.writeUInt8(damaged.readUInt8(last) ^ 1, last);
        const node = new TestNode({}, { stored: damaged });
        for (const client of [HOST, MAPPED, ...(usesFeatures ? [IN_RANGE] : [])]) {
          const text = await (await node.metadata('/self/site/dns', { client })).text();
          if (text !== 'right') refused.push(`${key} at ${at}: ${client} got ${text}`);
        }
      }
    }
    expect(refused).toEqual([]);
  },
);
