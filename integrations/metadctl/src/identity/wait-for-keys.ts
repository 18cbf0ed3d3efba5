import { setTimeout as sleep } from 'node:timers/promises';
import type { IdentityState, ManagedKey } from '@metad/metad-api/client';
import type { ManageSession } from '../framework/manage-command.ts';

const KEY_WAIT = { totalMs: 20_000, pauseMs: 200 };

/**
 * Waits until each voter has published a key for signing identity tokens with each algorithm, not counting the keys in
 * `replaced`. After that, the next command of a script can get a token, or export the whole key set. It does not wait
 * for voters that are down, and warns of those that have no key in the end.
 */
export async function waitForKeys(
  session: ManageSession,
  replaced: readonly ManagedKey[] = [],
): Promise<void> {
  const { client, signal, warn } = session;
  const deadline = performance.now() + KEY_WAIT.totalMs;
  const old = new Set(replaced.map(({ id }) => id));
  for (;;) {
    const { id, links, membership_config } = await client.cluster.status({ signal });
    const state = await client.identity.get({ signal });
    const voters = membership_config.membership.configs.at(-1) ?? [];
    const missing = voters.filter((node) => !hasNewKeys(state, node, old));
    if (missing.length === 0) return;
    if (performance.now() > deadline || !missing.some((node) => node === id || links[node]))
      return warn(
        `these voters have not published their signing keys yet: ${missing.join(', ')}; ` +
          'see metadctl status and their logs, and export the key set again once the keys are published',
      );
    await sleep(KEY_WAIT.pauseMs, undefined, { signal });
  }
}

function hasNewKeys({ settings, keys }: IdentityState, node: number, old: ReadonlySet<string>): boolean {
  const keysOfNode = keys.filter((key) => key.node === node && key.state !== 'retired' && !old.has(key.id));
  return (settings?.algorithms ?? []).every((algorithm) =>
    keysOfNode.some((key) => key.algorithm === algorithm),
  );
}
