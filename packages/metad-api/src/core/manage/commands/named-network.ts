import { networkNameOf } from '@metad/kv-store/internal';
import { z } from 'zod';
import { clientInAnySpelling, EXPECTED_NETWORK, inNetwork, NETWORK_NAME } from '../../http/client-name.ts';
import { advised, badRequest, type Checked, ok, type Problem, refuse } from '../../http/problem.ts';
import type { PortContext } from '../../routing/context.ts';

// The query parameter `network` lets a request leave out the `@red` of a client such as `10.0.0.5@red`.

/** The parameter `network` of a request. Null if it has none. */
export type NamedNetwork = string | null;

export const NETWORK = z.string().regex(NETWORK_NAME, EXPECTED_NETWORK).optional();

/** The query parameter `network` of `/v1/mapping` and `/v1/rule`. */
export const NETWORK_QUERY = {
  network: NETWORK.describe(
    'The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix',
  ),
};

/**
 * Returns the parameter `network`, or a problem if one of the `names` is a client of another network. `names` are the
 * clients in the path and the query. The route must have validated `NETWORK_QUERY`.
 */
export function readNetwork(c: PortContext, names: readonly string[] = []): Checked<NamedNetwork> {
  const network = c.var.search?.get('network') ?? null;
  const problem = findClientOfOtherNetwork(network, names);
  return problem === null ? ok(network) : refuse(problem);
}

/**
 * Returns the stored name of a client; null if the text is not an address, or specifies an address outside the network.
 */
export function clientIn(network: NamedNetwork, text: string): string | null {
  const client = clientInAnySpelling(text);
  if (client === null || network === null) return client;
  if (!text.includes('@')) return inNetwork(client, network);
  return networkNameOf(client) === network ? client : null;
}

/** Returns the stored name of `ADDRESS` or `ADDRESS@NETWORK`. */
export function readClient(text: string): Checked<string> {
  const client = clientInAnySpelling(text);
  if (client !== null) return ok(client);
  const cause = `${JSON.stringify(text.slice(0, 200))} is not an address`;
  return refuse(
    text.includes('/')
      ? advised(badRequest(cause), 'ranges are at /v1/ranges', 'useRange')
      : badRequest(`${cause}; expected one such as 10.0.0.5 or 10.0.0.5@red`),
  );
}

/** Says why `clientIn` has refused a text. */
export function notAClient(network: NamedNetwork, text: string): Problem {
  const foreign = findClientOfOtherNetwork(network, [text]);
  if (foreign !== null || !text.includes('@')) return foreign ?? notAnAddress(text);
  return badRequest(`${JSON.stringify(text)} is not an IP address with a network, such as 10.0.0.5@red`);
}

/**
 * Returns a problem if a client is outside the specified network. If such a client were ignored like an unknown name,
 * the response would confirm a deletion that did not happen.
 */
function findClientOfOtherNetwork(network: NamedNetwork, names: readonly string[]): Problem | null {
  if (network === null) return null;
  const foreign = names
    .map((name) => name.trim())
    .find((name) => clientIn(network, name) === null && clientInAnySpelling(name) !== null);
  if (foreign === undefined) return null;
  return badRequest(
    `${foreign} is not in the network ${network}, which the parameter "network" specifies; correct the address or the parameter`,
  );
}

/** Returns the problem for a mapping path whose first segment is not a client's address. */
export function notAnAddress(name = ''): Problem {
  return badRequest(`${JSON.stringify(name)} is not an IP address`);
}
