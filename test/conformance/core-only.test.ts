import { writeOf } from '@metad/kv-store';
import { expect, onTestFinished, test } from 'vitest';
import { createCoreParts, createStateParts } from '../../packages/metad-api/src/core/core-parts.ts';
import { NodeExchange } from '../../packages/metad-api/src/core/http/node-http.ts';
import { Observer } from '../../packages/metad-api/src/core/http/observer.ts';
import { createManageApp } from '../../packages/metad-api/src/core/manage/manage-app.ts';
import { createBudgetAccounts } from '../../packages/metad-api/src/core/metadata/budget-accounts.ts';
import { MetadataApi } from '../../packages/metad-api/src/core/metadata/metadata-api.ts';
import { DEFAULT_METAD_SETTINGS } from '../../packages/metad-api/src/core/settings.ts';
import { AddressCallers } from '../../packages/metad-api/src/core/view/caller.ts';
import { InProcessReplica } from '../../packages/metad-api/test/support/in-process-replica.ts';
import { listening } from '../../packages/metad-api/test/support/listening.ts';
import { send } from '../harness/http.ts';
import { waitFor } from '../harness/wait-for.ts';
import { loadCases } from './case-format.ts';
import { Nodes } from './nodes.ts';
import { replaySteps } from './replay.ts';

/**
 * Serves both APIs with an empty state, and with nothing from metad-api's `vm/` or `extensions/`. The store is complete:
 * it always plans a write of mappings or rules with its own `vm/`, so a mapping still creates a host there.
 */
async function serveCore() {
  const replica = new InProcessReplica();
  const settings = { ...DEFAULT_METAD_SETTINGS, xff: true, catchUpTimeoutMs: 1000 };
  const core = createCoreParts(createStateParts({ replica, settings }, null));
  onTestFinished(() => {
    replica.caughtUp = false;
    core.stop();
    replica.close();
  });
  const parts = { ...core, observer: new Observer({}), callers: new AddressCallers(core.settings) };
  const api = new MetadataApi(parts);
  const accounts = createBudgetAccounts(parts);
  const metadata = await listening((incoming, outgoing) => {
    const exchange = new NodeExchange(incoming, outgoing, accounts.ofRequest);
    exchange.dropBody();
    api.handle(exchange, exchange);
  });
  const manage = await listening(createManageApp({ ...parts, parts }).listener);
  return { core, replica, ports: { metadata: metadata.port, manage: manage.port } };
}

test.for(loadCases().map((each) => [each.name, each] as const))('%s', async ([, each]) =>
  replaySteps(each, new Nodes([(await serveCore()).ports])),
);

/** Serves the core, and maps the address of the test to the first of two hosts. */
async function serveGuest() {
  const { core, replica, ports } = await serveCore();
  const write = async (method: string, path: string, document?: object) => {
    const body = document && JSON.stringify(document);
    expect(await send({ port: ports.manage, method, path, body })).toMatchObject({ status: 200 });
  };
  const read = (path: string, headers = {}) => send({ port: ports.metadata, path, headers });
  await write('PUT', '/v1/data/nodes', { old: { secret: 'of-old' }, new: { secret: 'of-new' } });
  await write('PUT', '/v1/mapping/127.0.0.1', { node: '/nodes/old' });
  return { core, replica, write, read };
}

test.for([
  ['long poll', '/self?wait=true', {}, { status: 404 }],
  ['stream', '/self', { Accept: 'text/event-stream' }, { text: expect.stringContaining('event: missing') }],
] as const)('an open %s ends when its address gets another owner', async ([, path, headers, end]) => {
  const { core, replica, write, read } = await serveGuest();
  const open = read(path, headers);
  await waitFor(() => expect(core.waits.used).toBe(1));
  // The request learns of both writes together, so it never sees the address without an owner.
  replica.holdBack();
  await write('DELETE', '/v1/mapping/127.0.0.1');
  await write('PUT', '/v1/mapping/127.0.0.1', { node: '/nodes/new' });
  replica.publishHeldBack();
  expect(await open).toMatchObject(end);
  expect((await open).text).not.toContain('of-new');
  expect(await read('/self/node/secret')).toMatchObject({ status: 200, text: 'of-new' });
});

test('a restored cluster refuses guests until an admin confirms the restore', async () => {
  const { replica, write, read } = await serveGuest();
  // Backups and data directories have the setting under this name.
  const hold = ['gateway/note/unconfirmed-restore', '{"version":2,"last_write":null}'] as const;
  await replica.propose(writeOf([{ type: 'setSettings', settings: [hold] }]));
  const refusal = { status: 503, text: expect.stringContaining('metadctl confirm-restore') };
  expect(await read('/self/node/secret')).toMatchObject(refusal);
  expect(await read('/self?wait=true')).toMatchObject(refusal);
  expect(await read('/self', { Accept: 'text/event-stream' })).toMatchObject(refusal);
  await write('DELETE', '/v1/restore-hold');
  expect(await read('/self/node/secret')).toMatchObject({ status: 200, text: 'of-old' });
});

test('a node that has served guests refuses them after it has installed a salvaged state', async () => {
  const { replica, write, read } = await serveGuest();
  expect((await read('/self/node/secret')).status).toBe(200);
  const hold = ['gateway/note/unconfirmed-restore', '{"version":2,"last_write":null}'] as const;
  await replica.propose(writeOf([{ type: 'setSettings', settings: [hold] }]));
  replica.installSnapshot();
  expect((await read('/self/node/secret')).status).toBe(503);
  await write('DELETE', '/v1/restore-hold');
  expect((await read('/self/node/secret')).status).toBe(200);
});
