import { checkOptions } from '../checks.ts';
import { segmentOf, targetOf } from '../exchange.ts';
import { isRecords, isString, nullable, shapeOf } from '../guards.ts';
import {
  expectDocument,
  type ManageCalls,
  type ManageReadOptions,
  type WriteOptions,
  type WriteResult,
} from '../manage-call.ts';

export type SigningAlgorithm = 'RS256' | 'ES256';

export interface IssuerSettings {
  /** The JWT claim `iss`: the URL below which verifiers find `/.well-known/`. */
  readonly issuer: string;
  /** A host may request each of these. The first one is the default. Default: RS256. */
  readonly algorithms?: readonly SigningAlgorithm[] | undefined;
  /** The lifetime of a token, in seconds. Default: 300. */
  readonly lifetime?: number | undefined;
  /** Seconds for which a key signs. Default: 30 days. */
  readonly rotation?: number | undefined;
}

/** The public half of a voter's key. The times are in ISO 8601. */
export interface ManagedKey {
  readonly id: string;
  readonly node: number;
  readonly algorithm: SigningAlgorithm;
  readonly state: 'next' | 'signing' | 'retired';
  readonly published: string;
  readonly signsUntil: string;
  /** When it leaves the key set. */
  readonly expires: string;
}

export interface IdentityState {
  /** Null: identity is off. */
  readonly settings: { readonly [name in keyof IssuerSettings]-?: NonNullable<IssuerSettings[name]> } | null;
  readonly keys: readonly ManagedKey[];
}

/** The two documents with which others verify tokens. */
export interface Discovery {
  readonly configuration: { readonly issuer: string; readonly [field: string]: unknown };
  readonly keySet: { readonly keys: readonly Readonly<Record<string, unknown>>[] };
}

/** The body of `POST /v1/identity/rotate`. */
export interface RotationBody {
  readonly after?: number | undefined;
}

const ROUTE = '/v1/identity';

/**
 * The settings and keys with which the cluster issues identity tokens, the JWTs by which hosts prove who they are:
 * `manage.identity`.
 */
export class ManagedIdentity {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /**
   * Returns the settings for identity tokens, and the list of signing keys. `settings` is null if identity tokens are
   * turned off.
   */
  async get(options: ManageReadOptions = {}): Promise<IdentityState> {
    const { document } = await this.#calls.get(ROUTE, '/', {}, options);
    return expectDocument(document, isIdentityState, 'the settings and keys for identity tokens');
  }

  /**
   * Turns on identity tokens, the JWTs with which guests prove their identity to other services. If they are already
   * on, replaces all of their settings. The voters publish their public keys within seconds.
   */
  put(settings: IssuerSettings, options: WriteOptions = {}): Promise<WriteResult> {
    return this.#calls.write({ method: 'PUT', target: ROUTE, body: settings }, options);
  }

  /**
   * Turns identity tokens off, and revokes all signing keys. Each host keeps its list of audiences (the services for
   * which it may request tokens).
   */
  delete(options: WriteOptions = {}): Promise<WriteResult> {
    return this.#calls.write({ method: 'DELETE', target: ROUTE }, options);
  }

  /**
   * Replaces all signing keys. The nodes keep signing with the old keys for the number of seconds in `after` (default:
   * 60). Tokens that were signed with the old keys stay valid.
   */
  async rotate(given: WriteOptions & { readonly after?: number | undefined } = {}): Promise<WriteResult> {
    const { after, ...options } = checkOptions(given);
    return this.#calls.write(
      { method: 'POST', target: `${ROUTE}/rotate`, body: { after } satisfies RotationBody },
      options,
    );
  }

  /**
   * Revokes a signing key, or every key if `id` is `all`. Tokens that were signed with a revoked key become invalid,
   * and the node that owned the key generates a new key.
   */
  async withdraw(id: string, options: WriteOptions = {}): Promise<WriteResult> {
    return this.#calls.write({ method: 'DELETE', target: targetOf(`${ROUTE}/keys`, segmentOf(id)) }, options);
  }

  /** Reads the OpenID configuration and the key set. Needs no credential. Returns null if identity tokens are turned off. */
  async discovery(options: Omit<ManageReadOptions, 'consistency'> = {}): Promise<Discovery | null> {
    const { document: configuration } = await this.#calls.read('/.well-known/openid-configuration', options);
    const { document: keySet } = await this.#calls.read('/.well-known/jwks.json', options);
    if (configuration === null || keySet === null) return null;
    return expectDocument({ configuration, keySet }, isDiscovery, 'an OpenID configuration and a key set');
  }
}

const isIdentityState = shapeOf<IdentityState>({
  settings: nullable(shapeOf<IssuerSettings>({ issuer: isString })),
  keys: isRecords,
});

const isDiscovery = shapeOf<Discovery>({
  configuration: shapeOf<Discovery['configuration']>({ issuer: isString }),
  keySet: shapeOf<Discovery['keySet']>({ keys: isRecords }),
});
