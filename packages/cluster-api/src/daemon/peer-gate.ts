import { randomUUID } from 'node:crypto';
import type { NodeId } from '@metad/raft-core';
import type { KeyPair } from '../invitations/key-pair.ts';
import type { LeaderCalls } from '../node/calls/leader-calls.ts';
import type { ClockCheck } from '../node/checks/clock-check.ts';
import type { DigestCheck } from '../node/checks/digest-check.ts';
import type { RememberedDisks } from '../node/checks/remembered-disks.ts';
import { reachesQuorum } from '../node/consensus/members.ts';
import type { Node } from '../node/consensus/node.ts';
import type { DiskWatch } from '../node/disk/disk-watch.ts';
import type { DataChecks } from '../node/integrity/data-checks.ts';
import { admitPeer } from '../node/membership/admit-peer.ts';
import { diskRollbackMessage } from '../node/membership/data-directory.ts';
import type { OwnIdentity } from '../node/membership/identity.ts';
import type { OwnPlace } from '../node/membership/own-place.ts';
import type { ConsensusMetrics } from '../node/metrics/consensus-metrics.ts';
import type { Snapshots } from '../node/snapshots/snapshots.ts';
import type { LinkDirection, PeerEvent, PeerEventLog } from '../peers/events.ts';
import type { Admission, PeerIdentity, SupportedLevels } from '../peers/handshake/peer-identity.ts';
import { OtherClusterNodes } from '../peers/other-cluster-nodes.ts';
import type { PeerHandlers, PeerTransport, SpeedHandlers } from '../peers/transport.ts';
import type { MemberCallHandlers } from '../peers/wire/member-call-table.ts';
import type { Quarantine } from './quarantine.ts';

const UNCONFIRMED =
  'this node has a new machine or address, so it waits until a member reaches it at its recorded address';

interface PeerGateParts {
  readonly self: OwnIdentity;
  readonly place: Pick<OwnPlace, 'isConfirmed' | 'confirm' | 'checkSuccessor'>;
  readonly node: Node;
  readonly transport: Pick<PeerTransport, 'linkedPeer'>;
  readonly peerDisks: RememberedDisks;
  readonly leaderCalls: Pick<LeaderCalls, 'executeForwarded'>;
  readonly snapshots: Pick<Snapshots, 'receive'>;
  readonly digests: Pick<DigestCheck, 'receive'>;
  readonly dataChecks: Pick<DataChecks, 'receive' | 'drift'>;
  readonly clocks: Pick<ClockCheck, 'receive'>;
  readonly diskWatch: Pick<DiskWatch, 'disks'>;
  readonly slownessWatch: SpeedHandlers;
  readonly quarantine: Quarantine;
  readonly metrics: Pick<ConsensusMetrics, 'peerLinks'>;
  readonly peerLog: Pick<PeerEventLog, 'write'>;
}

interface PeerGateOptions {
  readonly levels: SupportedLevels;
  /**
   * The key by which invited learners know this node. Null on an invited learner, or if a full disk kept it from being
   * saved.
   */
  readonly key: KeyPair | null;
  readonly memberCalls: MemberCallHandlers;
}

/**
 * Connects the peer transport to the parts of this node. It supplies the node's identity for handshakes, admits or
 * refuses peers, and passes each frame to the part that handles it.
 */
export class PeerGate {
  readonly otherClusterNodes = new OtherClusterNodes();
  readonly #parts: PeerGateParts;
  readonly #options: PeerGateOptions;
  /** A random id of this process; see `PeerIdentity.run`. */
  readonly #run = randomUUID();

  /** `handlers` needs `parts.slownessWatch`. The other fields need not exist before the transport starts. */
  constructor(parts: PeerGateParts, options: PeerGateOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  identity(to?: NodeId): PeerIdentity {
    const { node, self, peerDisks } = this.#parts;
    const { levels, key } = this.#options;
    const { logId } = node.status().committedMembership;
    const { current, founding } = self;
    const remembers = to === undefined ? undefined : peerDisks.of(to);
    return {
      ...current,
      run: this.#run,
      membership: logId,
      levels,
      ...(key === null ? {} : { key: key.publicKey }),
      ...(founding === null ? {} : { founding }),
      ...(remembers === undefined ? {} : { remembers }),
    };
  }

  handlers(): PeerHandlers {
    const parts = this.#parts;
    return {
      identity: (to) => this.identity(to),
      admit: (peer, direction) => this.#admit(peer, direction),
      receive: (messages, from) => {
        parts.self.adopt(from.cluster);
        parts.node.peerEvents.admitted(from.membership);
        const problem = parts.node.receive(messages);
        if (problem === null) parts.peerDisks.receive(messages, from);
        return problem;
      },
      call: async (call, _from, signal) => {
        const outcome = await parts.leaderCalls.executeForwarded(call, signal);
        parts.node.sendCommitIndex();
        return outcome;
      },
      memberCalls: this.#options.memberCalls,
      snapshot: (frame, channel) => {
        parts.self.adopt(channel.peer.cluster);
        parts.snapshots.receive(frame, channel);
      },
      digests: (marks, from) => {
        parts.digests.receive(marks, from.node);
        parts.dataChecks.drift.receive(marks, from.node);
        parts.peerDisks.receiveDigests(marks, from);
      },
      comparison: (frame, { node }) => parts.dataChecks.receive(frame, node),
      clock: (reading, { node }) => parts.clocks.receive(reading, node),
      disk: (writableBytes, { node }) => parts.diskWatch.disks.note(node, writableBytes),
      speed: parts.slownessWatch,
      notMember: (without) => parts.node.peerEvents.notMember(without),
      otherCluster: (peer) => parts.node.peerEvents.otherCluster(peer),
      movedTo: (addr) => parts.place.checkSuccessor(addr),
      unreachable: (peer) => parts.node.peerEvents.unreachable(peer),
      down: (peer) => {
        const { node, transport } = parts;
        // Treat the leader as crashed only if this node still reaches a quorum. A node that has lost other links too
        // may itself be cut off, so it waits for its election timeout.
        if (node.state.leader === peer && reachesQuorum(node.status(), transport)) node.peerEvents.down(peer);
      },
    };
  }

  /** Passes an event of the transport to the metrics, the log, and the list of nodes of other clusters. */
  note(event: PeerEvent): void {
    this.#parts.metrics.peerLinks.inc({ event: event.type });
    this.#parts.peerLog.write(event);
    this.otherClusterNodes.note(event);
  }

  /**
   * Checks the peer, and then this node's own place and disk. The peer reports how much data it last knew this node to have. If
   * the disk has less, it was rolled back, and this node must not take part in the cluster.
   */
  #admit(peer: PeerIdentity, direction: LinkDirection): Admission {
    const { self, place, node, peerDisks, quarantine } = this.#parts;
    const admission = admitPeer(self.current, peer, node.status());
    if (admission.type === 'refused') return admission;
    if (direction === 'accepted') place.confirm();
    if (!place.isConfirmed) return { type: 'refused', reason: UNCONFIRMED, without: null };
    const loss = peerDisks.describeLoss(peer, self.current.instance);
    if (loss === null) return admission;
    // Quarantine is final, and anyone can connect to this port. So only a peer that this node has dialled at a member's
    // address can cause it.
    if (direction === 'dialled') quarantine.enterSoon(diskRollbackMessage(node.id, loss));
    return {
      type: 'refused',
      reason: `node ${node.id} can't take part in the cluster, because ${loss}`,
      without: null,
    };
  }
}
