import type { Cluster } from '../../harness/cluster.ts';
import { askToken, keySetOf, tokenFrom, verified } from '../../harness/identity-verifier.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import type { Client } from '../load/strict-clients.ts';

/** So many that no host reaches its rate limit. */
export const HOSTS = 100;

export const addressOf = (host: number): string => `10.0.0.${host + 1}`;

/** Hosts that ask for identity tokens. */
export class Guests {
  tokens = 0;
  #asked = 0;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Turns identity on, and waits until each voter can sign. */
  async register(voters: readonly number[]): Promise<void> {
    const manage = this.#cluster.client(voters);
    await manage.identity.put({ issuer: 'https://id.example.com' });
    await manage.batch({
      do: Array.from({ length: HOSTS }, (_, host) => ({
        put: `/v1/hosts/host-${host}`,
        value: { addresses: [addressOf(host)], identity: { audiences: ['vault'] } },
      })),
    });
    await waitUntil(async () => {
      const { keys } = await manage.identity.get();
      return voters.every((id) => keys.some(({ node, state }) => node === id && state === 'signing'));
    }, 'a key of each voter');
    for (const id of this.#cluster.ids) await tokenFrom(this.#cluster, id, addressOf(0));
  }

  /** A client that must get a valid token from this node in each turn. */
  async client(id: number): Promise<Client> {
    // The manage port of an invited learner has no keys.
    const keySet = await keySetOf(this.#cluster, this.#cluster.node(id).isInvited ? 1 : id);
    return async () => {
      this.#asked += 1;
      const host = this.#asked % HOSTS;
      const { status, text } = await askToken(this.#cluster, id, addressOf(host));
      if (status !== 200 || verified(text, keySet)?.name !== `host-${host}`)
        throw new Error(`node ${id} gave host-${host} no valid identity token: ${status} ${text}`);
      this.tokens += 1;
    };
  }
}
