import { networkOf } from './ip-address.ts';
import { type Checked, ok, type Problem, refuse, tooManyRequests, unavailable } from './problem.ts';

/** A client that uses budgets. */
export interface Claimant {
  /** The client's address, or its IPv6 network: see `networkOf`. Outside the default network, `@NETWORK` follows. */
  readonly name: string;
  /** `proxy`: it carries many clients, so it has no share of its own. `stranger`: a client that may see nothing. */
  readonly rank: 'proxy' | 'client' | 'stranger';
}

/** A client of which only the address is known. */
export function claimantAt(address: string): Claimant {
  return { name: networkOf(address), rank: 'client' };
}

/** The amount that one client uses now. */
export interface Share {
  readonly claimant: Claimant;
  used: number;
}

/** The figures of a budget, for metrics. */
export type BudgetUse = Pick<Budget, 'used' | 'limit'>;

/** The part of a budget that all strangers may use together. */
const STRANGERS_PART = 1 / 4;

/**
 * Limits the total use of a resource, such as connections or bytes, and shares it fairly. A client gets no more once it
 * uses more than is left. So a single client gets at most half, and some is always left for the next client.
 */
export class Budget {
  readonly limit: number;
  readonly #clientHasEnough: Problem;
  readonly #allTaken: Problem;
  readonly #maxShare: number;
  readonly #strangersLimit: number;
  readonly #clients = new Map<string, Share>();
  readonly #strangers = new Map<string, Share>();
  #used = 0;
  #usedByStrangers = 0;

  constructor(options: {
    /** The name of the resource for error messages, in the plural: `connections`. */
    readonly things: string;
    readonly limit: number;
    /** Maximum for one client. Default: `limit`. 0: one client may use everything. */
    readonly maxShare?: number;
  }) {
    this.limit = options.limit;
    this.#clientHasEnough = tooManyRequests(`this address has too many ${options.things}`);
    this.#allTaken = unavailable(`there are too many ${options.things}`);
    this.#maxShare = options.maxShare ?? options.limit;
    this.#strangersLimit = Math.ceil(options.limit * STRANGERS_PART);
  }

  get used(): number {
    return this.#used;
  }

  /** Takes an amount, or returns the reason why the client can't have it. The caller must give it back once. */
  take(claimant: Claimant, amount = 1): Checked<Share> {
    const isStranger = claimant.rank === 'stranger';
    const shares = isStranger ? this.#strangers : this.#clients;
    const share = shares.get(claimant.name) ?? { claimant, used: 0 };
    const problem = this.findProblem(share, amount);
    if (problem !== null) return refuse(problem);
    if (share.used === 0) shares.set(claimant.name, share);
    share.used += amount;
    this.#used += amount;
    if (isStranger) this.#usedByStrangers += amount;
    return ok(share);
  }

  giveBack(share: Share, amount = 1): void {
    const { name, rank } = share.claimant;
    const isStranger = rank === 'stranger';
    share.used -= amount;
    this.#used -= amount;
    if (isStranger) this.#usedByStrangers -= amount;
    if (share.used === 0) (isStranger ? this.#strangers : this.#clients).delete(name);
  }

  /** Returns the reason why this client can't take the amount, or null if it can. */
  findProblem({ claimant, used }: Share, amount = 1): Problem | null {
    const left = this.#leftFor(claimant);
    const isShared = claimant.rank !== 'proxy' && this.#maxShare > 0;
    if (isShared && used >= this.#maxShare) return this.#clientHasEnough;
    if (amount > left) return this.#allTaken;
    return isShared && used > left ? this.#clientHasEnough : null;
  }

  #leftFor({ rank }: Claimant): number {
    const left = this.limit - this.#used;
    return rank === 'stranger' ? Math.min(left, this.#strangersLimit - this.#usedByStrangers) : left;
  }
}
