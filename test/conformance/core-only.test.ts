import { onTestFinished, test } from 'vitest';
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
import { loadCases } from './case-format.ts';
import { Nodes } from './nodes.ts';
import { replaySteps } from './replay.ts';

/** Serves both APIs with an empty state, and with nothing from `vm/`. */
async function serveCore() {
  const replica = new InProcessReplica();
  const settings = { ...DEFAULT_METAD_SETTINGS, xff: true, catchUpTimeoutMs: 1000 };
  const core = createCoreParts(createStateParts({ replica, settings }, null));
  onTestFinished(() => {
    replica.caughtUp = false;
    for (const part of [core.feed, core.waiters, core.catchUp]) part.stop();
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
  return new Nodes([{ metadata: metadata.port, manage: manage.port }]);
}

test.for(loadCases().map((each) => [each.name, each] as const))('%s', async ([, each]) =>
  replaySteps(each, await serveCore()),
);
