import { subnetOf } from './ip-address.ts';
import { type Checked, ok, type Problem, refuse, tooManyRequests, unavailable } from './problem.ts';

/**
 * A budget account: the party whose share of a `Budget` a request or a connection uses.
 */
export interface BudgetAccount {
  /** The client's address, or its IPv6 network: see `subnetOf`. Outside the default network, `@NETWORK` follows. */
  readonly name: string;
  /**
   * - `client`: an ordinary client.
   * - `proxy`: it carries the requests of many clients, so the limit per client does not apply to it.
   * - `stranger`: an unknown client, which may see no data. All unknown clients together get a quarter of a budget.
   */
  readonly rank: 'proxy' | 'client' | 'stranger';
  /**
   * Whether the account's requests are HTTP/2 streams on a gateway's connection, and therefore need no file descriptor.
   */
  readonly sharesConnection?: boolean;
}

export function budgetAccountAt(address: string): BudgetAccount {
  return { name: subnetOf(address), rank: 'client' };
}

/** The amount of a budget that one account uses at present. */
export interface Share {
  readonly claimant: BudgetAccount;
  used: number;
}

/** The figures of a budget, for metrics. */
export type BudgetUse = Pick<Budget, 'used' | 'limit'>;

const UNKNOWN_CLIENTS_FRACTION = 1 / 4;

/**
 * Limits the total use of a resource, such as connections or bytes, and shares it fairly. A client is refused once it
 * uses more than the remaining capacity. So a single client gets at most half, and some capacity is always left for the
 * next client.
 *
 * Connections, long polls and streams, queued requests and the bytes of large bodies each have a budget.
 */
export class Budget {
  readonly limit: number;
  readonly #shareExceeded: Problem;
  readonly #exhausted: Problem;
  readonly #maxShare: number;
  readonly #limitWithConnections: number;
  readonly #clients = new Map<string, Share>();
  readonly #unknownClients = new Map<string, Share>();
  #used = 0;
  #usedByUnknownClients = 0;
  #usedWithConnections = 0;

  constructor(options: {
    /** The name of the resource for error messages, in the plural: `connections`. */
    readonly things: string;
    readonly limit: number;
    /** The maximum for one client. The default is `limit`. With 0, one client may use the entire budget. */
    readonly maxShare?: number;
    /** A lower limit for all accounts together that have connections of their own. */
    readonly limitWithConnections?: number | undefined;
  }) {
    this.limit = options.limit;
    this.#shareExceeded = tooManyRequests(`this address has too many ${options.things}`);
    this.#exhausted = unavailable(`there are too many ${options.things}`);
    this.#maxShare = options.maxShare ?? options.limit;
    this.#limitWithConnections = options.limitWithConnections ?? options.limit;
  }

  get used(): number {
    return this.#used;
  }

  /** Charges an amount to an account, or returns the reason why it is refused. The caller must call `giveBack` once. */
  take(account: BudgetAccount, amount = 1): Checked<Share> {
    const problem = this.findProblem(this.shareOf(account), amount);
    return problem === null ? ok(this.charge(account, amount)) : refuse(problem);
  }

  shareOf(account: BudgetAccount): Share {
    const shares = account.rank === 'stranger' ? this.#unknownClients : this.#clients;
    return shares.get(account.name) ?? { claimant: account, used: 0 };
  }

  /** Like `take`, for an amount that is in use already and can't be refused. */
  charge(account: BudgetAccount, amount: number): Share {
    const isUnknown = account.rank === 'stranger';
    const share = this.shareOf(account);
    if (share.used === 0 && amount > 0)
      (isUnknown ? this.#unknownClients : this.#clients).set(account.name, share);
    share.used += amount;
    this.#used += amount;
    if (isUnknown) this.#usedByUnknownClients += amount;
    if (!share.claimant.sharesConnection) this.#usedWithConnections += amount;
    return share;
  }

  giveBack(share: Share, amount = 1): void {
    const { name, rank } = share.claimant;
    const isUnknown = rank === 'stranger';
    share.used -= amount;
    this.#used -= amount;
    if (isUnknown) this.#usedByUnknownClients -= amount;
    if (!share.claimant.sharesConnection) this.#usedWithConnections -= amount;
    if (share.used === 0 && amount > 0) (isUnknown ? this.#unknownClients : this.#clients).delete(name);
  }

  /** Returns the reason why this client can't take the amount, or null if it can. */
  findProblem({ claimant: account, used }: Share, amount = 1): Problem | null {
    const left = this.#leftFor(account);
    const hasShareLimit = account.rank !== 'proxy' && this.#maxShare > 0;
    if (hasShareLimit && used >= this.#maxShare) return this.#shareExceeded;
    if (amount > left) return this.#exhausted;
    return hasShareLimit && used > left ? this.#shareExceeded : null;
  }

  #leftFor({ rank, sharesConnection }: BudgetAccount): number {
    const limit = sharesConnection ? this.limit : this.#limitWithConnections;
    const left = Math.min(
      this.limit - this.#used,
      limit - (sharesConnection ? 0 : this.#usedWithConnections),
    );
    return rank === 'stranger'
      ? Math.min(left, Math.ceil(limit * UNKNOWN_CLIENTS_FRACTION) - this.#usedByUnknownClients)
      : left;
  }
}
