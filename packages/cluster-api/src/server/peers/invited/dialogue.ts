import { LAST_FEATURE_LEVEL } from '@metad/kv-store';
import { z } from 'zod';
import { isSigned, KEY, type KeyPair, SIGNATURE, type Statement } from '../../invitations/key-pair.ts';
import { SIGNED_ROSTER } from '../../invitations/voter-list.ts';
import { bindingOf } from '../../tls/connect.ts';
import type { LinkProof } from '../handshake/link-proof.ts';
import type { Encrypted } from './encrypt.ts';

// The four lines of JSON with which a learner and a voter prove their keys, before the first frame.

const PROOF = z.object({ key: KEY, signature: SIGNATURE });
const LEVEL = z.int().min(1).max(LAST_FEATURE_LEVEL);
const PROCESS = {
  run: z.string().max(128),
  levels: z.object({ known: LEVEL, allowed: LEVEL }),
  proof: PROOF,
};

/** 1. From the learner: its cluster, and the serial of its roster. */
export const QUESTION = z.object({ cluster: z.string(), serial: z.int() });
/** 2. From the voter, with the later rosters. Null: it belongs to another cluster, or to none. */
export const VOTER = z.object({ ...PROCESS, rosters: z.array(SIGNED_ROSTER) }).nullable();
/** 3. From the learner. */
export const LEARNER = z.object({
  ...PROCESS,
  name: z.string().regex(/^[\w.-]{1,63}$/),
  invitation: PROOF.nullable(),
});
/**
 * 4. From the voter. A `final` refusal is the cluster's: no other voter would admit the learner, or the leader serves another
 * process with its key. `isCopy`: such a process runs, and has a link with this voter.
 */
export const VERDICT = z.union([
  z.object({ type: z.literal('admitted') }),
  z.object({ type: z.enum(['final', 'later']), reason: z.string(), isCopy: z.boolean().optional() }),
]);
export type Verdict = z.output<typeof VERDICT>;

type Role = 'voter' | 'learner' | 'invitation';
type Proof = z.output<typeof PROOF>;

/** From the dial to the verdict, which may wait for an election and for the joins before it. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;

/** These links depend on no token and no certificate. */
export const KEY_PROOF: LinkProof = { token: null, isEncrypted: true, shown: null, own: null };

const NEWLINE = 0x0a;

/** Sends and reads those lines on one connection. */
export class Dialogue {
  readonly #connection: Encrypted;
  readonly #binding: string;
  readonly #maxBytes: number;
  #received = Buffer.alloc(0);
  #wake = (): void => undefined;

  /** Closes the connection if more than `maxBytes` wait to be read. */
  constructor(connection: Encrypted, maxBytes: number) {
    const { socket } = connection;
    this.#connection = connection;
    this.#binding = bindingOf(socket);
    this.#maxBytes = maxBytes;
    socket.on('data', this.#take).on('end', this.#close);
    socket.once('close', () => this.#wake());
  }

  /** The proof is worthless on any other connection, and for any other role. */
  prove(role: Role, key: KeyPair): Proof {
    return { key: key.publicKey, signature: key.sign(this.#statement(role)) };
  }

  isProved(role: Role, { key, signature }: Proof): boolean {
    return isSigned(this.#statement(role), key, signature);
  }

  say<Line extends z.ZodType>(_line: Line, value: z.output<Line>): void {
    this.#connection.socket.write(`${JSON.stringify(value)}\n`);
  }

  /** Rejects if the connection is closed first, or the next line is not of this kind. */
  async hear<Line extends z.ZodType>(line: Line): Promise<z.output<Line>> {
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

  /** Stops reading, and returns what has followed the last line. The caller must read on in the same turn. */
  handOver(): Buffer {
    this.#connection.socket.off('data', this.#take).off('end', this.#close);
    return this.#received;
  }

  #statement(role: Role): Statement {
    return [role, this.#connection.protocol, this.#binding];
  }

  readonly #take = (chunk: Buffer): void => {
    // Not kept, or a line that ends in this chunk would still be heard.
    if (this.#received.length + chunk.length > this.#maxBytes) this.#close();
    else this.#received = Buffer.concat([this.#received, chunk]);
    this.#wake();
  };

  readonly #close = (): void => void this.#connection.socket.destroy();
}
