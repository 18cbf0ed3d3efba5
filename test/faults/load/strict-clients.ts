import type { Random } from '@metad/raft-core/simulation';
import { type Reply, type Request, versionOf } from '../../harness/http.ts';
import type { Node } from '../../harness/node-set.ts';
import type { History } from './history.ts';
import type { Ledger } from './ledger.ts';
import { managePut, putRequest, readRequest, seenIn } from './requests.ts';

// A write that changes nothing makes no version. So a repeated write shows only if another write came between,
// or if it has a precondition. These clients arrange both.

/** One turn of a client. Turns count from 0. It throws if a response is wrong. */
export type Client = (turn: number) => Promise<void>;

export interface Scene {
  /** The prefix of all keys. It must be unused. */
  readonly name: string;
  readonly nodes: readonly Node[];
  readonly history: History;
  readonly ledger: Ledger;
  readonly random: Random;
  /** Sends a request once. Throws unless the response has one of these statuses. */
  readonly ask: (request: Request, ...statuses: number[]) => Promise<Reply>;
}

export function strictClients(all: Scene): Client[] {
  const scene = { ...all, nodes: all.nodes.filter(({ isInvited }) => !isInvited) };
  const readers = all.nodes.filter(({ isInvited }) => isInvited).map((node) => sharedReader(scene, node));
  const perNode = scene.nodes.flatMap((node) => [
    sharedWriter(scene, node),
    sharedReader(scene, node),
    compareAndSet(scene, node),
  ]);
  return [...perNode, ...readers, identicalPuts(scene), identicalCreates(scene)];
}

/** The key whose reads and writes are in `history`. */
export const sharedKey = (name: string): string => `${name}/shared`;

/** Writes unique values to a contended key, on both ports. A repeat overwrites the value of another client. */
function sharedWriter({ name, history, ledger, random, ask }: Scene, node: Node): Client {
  const key = sharedKey(name);
  return async (turn) => {
    const [value, call] = [`${node.id}.${turn}`, history.moment()];
    await ask(putRequest(random.below(2), node, key, value), 200);
    const outcome = { type: 'ok', at: history.moment() } as const;
    history.record({ type: 'put', client: node.id, key, call, value, outcome });
    ledger.promise(key, value);
  };
}

/** Reads that key linearizably, on all three ports. */
function sharedReader({ name, history, random, ask }: Scene, node: Node): Client {
  const key = sharedKey(name);
  return async () => {
    const call = history.moment();
    // The key is missing until the first write. The check of the history rejects a later 404.
    const value = seenIn(await ask(readRequest(random.below(3), node, key), 200, 404)) ?? null;
    const outcome = { type: 'ok', at: history.moment(), value } as const;
    history.record({ type: 'read', client: -node.id, key, call, outcome });
  };
}

/**
 * The only writer of its key. Its condition holds exactly once, so a repeat would get 412. In every third turn
 * the condition is outdated, and must be refused.
 */
function compareAndSet({ name, ledger, ask }: Scene, node: Node): Client {
  const key = `${name}/owned/${node.id}`;
  let current: object = { 'If-None-Match': '*' };
  let outdated = current;
  return async (turn) => {
    const isRefused = turn % 3 === 2;
    const request = managePut(node, key, `${turn}`, isRefused ? outdated : current);
    const reply = await ask(request, isRefused ? 412 : 200);
    if (isRefused) return;
    [outdated, current] = [current, { 'If-Match': `"${versionOf(reply)}.json"` }];
    ledger.promise(key, `${turn}`);
  };
}

/**
 * Sends the same bytes twice through each node at once, and alternates between two values. Each turn makes one
 * change: none if it is mistaken for an earlier turn, and more if a repeat arrives in a later one.
 */
function identicalPuts({ name, nodes, ledger, random, ask }: Scene): Client {
  const key = `${name}/toggled`;
  return async (turn) => {
    const [api, value] = [random.below(2), turn % 2 === 0 ? 'on' : 'off'];
    await Promise.all([...nodes, ...nodes].map((node) => ask(putRequest(api, node, key, value), 200)));
    ledger.promise(key, value);
  };
}

/**
 * Creates a key with the same bytes twice through each node at once. Exactly one request wins: more if they
 * are mistaken for each other, and none if the winner gets the result of its repeat.
 */
function identicalCreates({ name, nodes, ledger, ask }: Scene): Client {
  return async (turn) => {
    const key = `${name}/created/${turn}`;
    const create = (node: Node) => ask(managePut(node, key, 'new', { 'If-None-Match': '*' }), 200, 412);
    const statuses = (await Promise.all([...nodes, ...nodes].map(create))).map(({ status }) => status);
    if (statuses.filter((status) => status === 200).length !== 1)
      throw new Error(`expected exactly one request to create ${key}, got the statuses ${statuses}`);
    ledger.promise(key, 'new');
  };
}
