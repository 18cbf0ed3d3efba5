import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { type SharedKey, sharedKeyOf } from '../../tls/shared-key.ts';

// Both ends of a peer connection prove that they know the cluster token, without sending it. A request to join a
// cluster is signed in the same way. Each end signs a random number from the other end, together with its own identity.
// A node without the token learns nothing about this node, and a recorded exchange can't be used again. Over TLS they
// also sign a secret of the connection, so a proxy can't pass on their proofs.

/** Header with the random number of the accepting node. A dialling node asks for it with the value {@link ASK}. */
export const CHALLENGE = 'x-metad-challenge';
export const ASK = 'ask';
/** Header with the random number of the dialling node. */
export const NONCE = 'x-metad-nonce';
export const PROOF = 'x-metad-proof';
const PROOF_HEADERS: ReadonlySet<string> = new Set([CHALLENGE, NONCE, PROOF]);

/** Time limit between the challenge and the signed request. */
const CHALLENGE_LIFETIME_MS = 10_000;

/** Headers of a request or a response. Only some of them are signed: see `signedFields`. */
export type SignedHeaders = Readonly<Record<string, string | string[] | undefined>>;

/** The signed request of a dialling node. Also checks the signature of the response. */
export class SignedRequest {
  readonly headers: Record<string, string>;
  readonly #token: string;
  readonly #proof: string;

  /** `binding` is the channel binding of the connection that carries the request; see `bindingOf`. */
  constructor(token: string, challenge: string, headers: Readonly<Record<string, string>>, binding = '') {
    const nonce = randomBytes(24).toString('base64url');
    this.#token = token;
    this.#proof = requestProof(token, { challenge, nonce, headers, binding });
    this.headers = { ...headers, [CHALLENGE]: challenge, [NONCE]: nonce, [PROOF]: this.#proof };
  }

  isAnsweredBy(headers: SignedHeaders): boolean {
    return isEqual(headers[PROOF], answerProof(this.#token, this.#proof, headers));
  }
}

/** Signs the response to a request with a valid signature. */
export type SignAnswer = (headers: Record<string, string>) => Record<string, string>;

/** The accepting end: creates challenges and checks signatures. Stores nothing for clients without the token. */
export class TokenGate {
  /** The accepted tokens. Issued challenges stay valid when the tokens change. */
  tokens: readonly string[];
  readonly #now: () => number;
  /** Key for signing the challenges, so that they need not be stored. */
  readonly #key = randomBytes(32);
  /**
   * Used challenges, with the time when they were issued. Each is valid for one request. Expired ones are removed.
   */
  readonly #used = new Map<string, number>();

  constructor(tokens: readonly string[], now: () => number = () => performance.now()) {
    this.tokens = tokens;
    this.#now = now;
  }

  /**
   * Returns a new challenge: `RANDOM.TIME.SEAL`. The seal is an HMAC, by which this gate recognizes its own challenges.
   */
  challenge(): string {
    const text = `${randomBytes(24).toString('base64url')}.${Math.floor(this.#now())}`;
    return `${text}.${this.#seal(text)}`;
  }

  /**
   * Checks a signed request, and returns the function that signs the response. Returns null unless the request has a
   * valid signature over an unused challenge of this gate.
   */
  open(headers: SignedHeaders, binding = ''): SignAnswer | null {
    return this.verify(headers, binding)?.sign ?? null;
  }

  /** Like `open`, and also returns the token that has signed the request. */
  verify(headers: SignedHeaders, binding = ''): { readonly token: string; readonly sign: SignAnswer } | null {
    const { [CHALLENGE]: challenge, [NONCE]: nonce, [PROOF]: proof } = headers;
    if (typeof challenge !== 'string' || typeof nonce !== 'string') return null;
    const request = { challenge, nonce, headers, binding };
    const token = this.tokens.find((candidate) => isEqual(proof, requestProof(candidate, request)));
    if (token === undefined || !this.#use(challenge)) return null;
    return { token, sign: (answer) => ({ ...answer, [PROOF]: answerProof(token, String(proof), answer) }) };
  }

  /** Marks a challenge as used. Returns false if it is forged, expired or already used. */
  #use(challenge: string): boolean {
    const [random = '', issued = '', seal] = challenge.split('.');
    if (!isEqual(seal, this.#seal(`${random}.${issued}`))) return false;
    const oldestValid = this.#now() - CHALLENGE_LIFETIME_MS;
    for (const [used, at] of this.#used) if (at < oldestValid) this.#used.delete(used);
    if (Number(issued) < oldestValid || this.#used.has(challenge)) return false;
    this.#used.set(challenge, Number(issued));
    return true;
  }

  #seal(text: string): string {
    return createHmac('sha256', this.#key).update(text).digest('base64url');
  }
}

function requestProof(
  token: string,
  request: {
    readonly challenge: string;
    readonly nonce: string;
    readonly headers: SignedHeaders;
    readonly binding: string;
  },
): string {
  const { challenge, nonce, headers, binding } = request;
  return sign(token, [
    'dialler',
    challenge,
    nonce,
    ...(binding === '' ? [] : [binding]),
    ...signedFields(headers),
  ]);
}

/**
 * Signs a response. The role differs from that of a request, so that a request can't be sent back as its response. The
 * request's signature is included, and with it both random numbers.
 */
function answerProof(token: string, request: string, headers: SignedHeaders): string {
  return sign(token, ['acceptor', request, ...signedFields(headers)]);
}

function sign(token: string, words: readonly (string | null)[]): string {
  const text = JSON.stringify(['metad-peer-token/1', ...words]);
  return createHmac('sha256', token).update(text).digest('base64url');
}

/** The headers that are signed: the protocol and all fields of metad, but not those that HTTP itself adds. */
function signedFields(headers: SignedHeaders): string[] {
  return Object.entries(headers)
    .map(([name, value]) => [name.toLowerCase(), String(value)] as const)
    .filter(([name]) => name === 'upgrade' || (name.startsWith('x-metad-') && !PROOF_HEADERS.has(name)))
    .map(([name, value]) => `${name}: ${value}`)
    .sort();
}

/** Compares in constant time. */
function isEqual(found: string | string[] | undefined, expected: string): boolean {
  if (typeof found !== 'string' || found.length !== expected.length) return false;
  const [one, other] = [Buffer.from(found), Buffer.from(expected)];
  return one.length === other.length && timingSafeEqual(one, other);
}

/**
 * The secret that all trusted nodes of a cluster share. It can be rotated while the node runs. During a rotation, a
 * node accepts two tokens, and uses the first for the connections that it opens.
 */
export class ClusterToken {
  readonly #gate = new TokenGate([]);
  #sharedKeys: readonly SharedKey[] = [];

  constructor(tokens: readonly string[]) {
    this.set(tokens);
  }

  /** All tokens that this node accepts. Empty: no token is needed. */
  get accepted(): readonly string[] {
    return this.#gate.tokens;
  }

  /** The token with which this node proves itself. null: no token is needed. */
  get value(): string | null {
    return this.accepted[0] ?? null;
  }

  /** Checks the signatures of other nodes. null: no token is needed. */
  get gate(): TokenGate | null {
    return this.accepted.length === 0 ? null : this.#gate;
  }

  /**
   * The keys that encrypt connections between nodes without certificates: one for each accepted token, in the same
   * order.
   */
  get sharedKeys(): readonly SharedKey[] {
    return this.#sharedKeys;
  }

  /** Whether a peer that has proved this token, or none, may stay connected. */
  accepts(proved: string | null): boolean {
    return this.accepted.length === 0 || (proved !== null && this.accepted.includes(proved));
  }

  /** Replaces the tokens, for requests and connections from now on. */
  set(tokens: readonly string[]): void {
    this.#gate.tokens = tokens;
    this.#sharedKeys = tokens.map(sharedKeyOf);
  }
}
