// Replicates a counter on three nodes in one process. README.md explains it.
import { assert, type Membership, type Message, type NodeId, nodeId } from '@metad/raft-core';
import { CounterNode } from './counter-node.ts';

const MAX_TICKS = 1000;

const ids = [nodeId(1), nodeId(2), nodeId(3)] as const;
// Fixed election timeouts make every run the same. A real node passes Math.random.
const one = new CounterNode(ids[0], () => 0.1);
const two = new CounterNode(ids[1], () => 0.5);
const three = new CounterNode(ids[2], () => 0.9);
const nodes = [one, two, three];
const partitioned = new Set<NodeId>();

/** The network: delivers messages until no node has any left. */
function deliver(): void {
  for (;;) {
    const sent: Message[] = [];
    for (const node of nodes) node.drive((messages) => sent.push(...messages));
    if (sent.length === 0) return;
    for (const message of sent) {
      if (partitioned.has(message.from) || partitioned.has(message.to)) continue;
      nodes.find(({ id }) => id === message.to)?.raft.step(message);
    }
  }
}

/** The clock: ticks until the condition holds, then prints all nodes. */
function runUntil(step: string, isDone: () => boolean): void {
  for (let ticks = 0; !isDone(); ticks++) {
    assert(ticks < MAX_TICKS, `no progress: ${step}`);
    for (const { raft } of nodes) raft.tick();
    deliver();
  }
  const states = nodes.map(({ raft, counter }) => `${raft.place().role}=${counter}`);
  console.log(`${step.padEnd(20)}${states.join(' ')}`);
}

function add({ raft }: CounterNode, amount: number): void {
  const result = raft.propose(Uint8Array.of(amount));
  assert(result.type === 'appended', `the proposal was refused: ${result.type}`);
}

const membership: Membership = {
  configs: [ids],
  nodes: new Map(ids.map((id) => [id, { addr: `node-${id}` }])),
};
for (const { raft } of nodes) raft.bootstrap(membership);
runUntil('elect', () => one.raft.place().role === 'leader');

add(one, 5);
runUntil('add 5', () => nodes.every(({ counter }) => counter === 5));

partitioned.add(one.id);
add(one, 100); // Appended, but never committed: node 1 has no quorum.
runUntil('partition node 1', () => two.raft.place().role === 'leader');

add(two, 2);
runUntil('add 2', () => three.counter === 7);

partitioned.clear();
runUntil('heal', () => one.counter === 7);

const READ_ID = 1;
three.raft.readIndex(READ_ID);
deliver();
console.log(`linearizable read on node 3: ${three.reads.get(READ_ID)}`);
