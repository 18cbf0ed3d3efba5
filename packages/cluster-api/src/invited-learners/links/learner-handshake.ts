import { LAST_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { z } from 'zod';
import { isSigned, KEY, type KeyPair, SIGNATURE, type Statement } from '../../invitations/key-pair.ts';
import { SIGNED_VOTER_LIST } from '../../invitations/voter-list.ts';
import type { LinkProof } from '../../peers/handshake/link-proof.ts';
import { bindingOf } from '../../tls/connect.ts';
import type { EncryptedConnection } from './encrypted-upgrade.ts';

// The handshake between an invited learner and a voter. The learner has neither the cluster token nor a certificate, so
// both ends prove Ed25519 keys instead, in four lines of JSON. They follow the TLS handshake (encrypted-upgrade.ts),
// and precede the first frame.
//
// 1. The learner sends its cluster id, and the serial of its voter list.
// 2. The voter sends the later voter lists, and signs the channel binding, a secret of this TLS connection.
// 3. The learner checks that signature. It then signs the binding with its own key, and with the key of its invitation.
// 4. The voter admits or refuses the learner.
//
// No secret is sent. verify-voter.ts is the learner's side, and learner-links.ts the voter's. The field names and the
// roles are part of the peer protocol, so they must not change: `rosters` are voter lists (voter-list.ts).

const PROOF = z.object({ key: KEY, signature: SIGNATURE });
const LEVEL = z.int().min(1).max(LAST_FEATURE_LEVEL);
/**
 * The fields with which each end describes itself. `run` is a random id of its process, and `levels` are the feature
 * levels that it supports.
 */
const PROCESS = {
  run: z.string().max(128),
  levels: z.object({ known: LEVEL, allowed: LEVEL }),
  proof: PROOF,
};

/** Line 1, from the learner: its cluster, and the serial of its voter list. */
export const CLUSTER_LINE = z.object({ cluster: z.string(), serial: z.int() });
/** Line 2, from the voter, with the later voter lists. Null: the voter belongs to another cluster, or to none. */
export const VOTER_LINE = z.object({ ...PROCESS, rosters: z.array(SIGNED_VOTER_LIST) }).nullable();
/** Line 3, from the learner. `name` is its host name, for operators. `invitation` is null if it presents none. */
export const LEARNER_LINE = z.object({
  ...PROCESS,
  name: z.string().regex(/^[\w.-]{1,63}$/),
  invitation: PROOF.nullable(),
});
/**
 * Line 4, from the voter. After `later`, the learner just dials again. A `final` refusal holds for the whole cluster:
 * no other voter would admit the learner, or the leader serves another process with its key. `isCopy` says that such a
 * process runs, and has a link with this voter.
 *
 * A voter admits a member at once. For any other learner it first passes a read barrier, so that its state has all
 * earlier writes, and the leader checks a join again. So a `final` refusal never comes from a stale voter, and the
 * learner may act on it.
 */
export const DECISION_LINE = z.union([
  z.object({ type: z.literal('admitted') }),
  z.object({ type: z.enum(['final', 'later']), reason: z.string(), isCopy: z.boolean().optional() }),
]);
export type VoterDecision = z.output<typeof DECISION_LINE>;

type Role = 'voter' | 'learner' | 'invitation';
type Proof = z.output<typeof PROOF>;

/** Time limit from the dial to the voter's decision. The decision may wait for an election, and for earlier joins. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;

/**
 * The `LinkProof` of all links with invited learners. They depend on no token and no certificate, so no rotation closes
 * them.
 */
export const INVITED_LINK_PROOF: LinkProof = {
  token: null,
  isEncrypted: true,
  presented: null,
  ownCertificate: null,
};

const NEWLINE = 0x0a;

export class LearnerHandshake {
  readonly #connection: EncryptedConnection;
  readonly #binding: string;
  readonly #maxBytes: number;
  #received = Buffer.alloc(0);
  #wake = (): void => undefined;

  /** Closes the connection if more than `maxBytes` wait to be read. */
  constructor(connection: EncryptedConnection, maxBytes: number) {
    const { socket } = connection;
    this.#connection = connection;
    this.#binding = bindingOf(socket);
    this.#maxBytes = maxBytes;
    socket.on('data', this.#take).on('end', this.#close);
    socket.once('close', () => this.#wake());
  }

  /** Proves that this end has the key. The proof is worthless on any other connection, and for any other role. */
  prove(role: Role, key: KeyPair): Proof {
    return { key: key.publicKey, signature: key.sign(this.#statement(role)) };
  }

  isProved(role: Role, { key, signature }: Proof): boolean {
    return isSigned(this.#statement(role), key, signature);
  }

  /** Sends one line. The schema only checks the type of `value` at compile time. */
  send<Line extends z.ZodType>(_line: Line, value: z.output<Line>): void {
    this.#connection.socket.write(`${JSON.stringify(value)}\n`);
  }

  /** Receives the next line. Rejects if the connection is closed first, or if the line does not match the schema. */
  async receive<Line extends z.ZodType>(line: Line): Promise<z.output<Line>> {
    while (!this.#received.includes(NEWLINE)) {
      if (this.#connection.socket.destroyed)
        throw new Error('the connection was closed during the handshake');
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const end = this.#received.indexOf(NEWLINE);
    const text = this.#received.toString('utf8', 0, end);
    this.#received = this.#received.subarray(end + 1);
    try {
      return line.parse(JSON.parse(text));
    } catch {
      throw new Error('the handshake is malformed');
    }
  }

  /**
   * Stops reading, and returns the bytes that have followed the last line. The caller must attach its own listener in
   * the same turn of the event loop, or data is lost.
   */
  handOver(): Buffer {
    this.#connection.socket.off('data', this.#take).off('end', this.#close);
    return this.#received;
  }

  #statement(role: Role): Statement {
    return [role, this.#connection.protocol, this.#binding];
  }

  readonly #take = (chunk: Buffer): void => {
    // A chunk beyond the limit is discarded. Otherwise a line that ends in it would still be accepted.
    if (this.#received.length + chunk.length > this.#maxBytes) this.#close();
    else this.#received = Buffer.concat([this.#received, chunk]);
    this.#wake();
  };

  readonly #close = (): void => void this.#connection.socket.destroy();
}
