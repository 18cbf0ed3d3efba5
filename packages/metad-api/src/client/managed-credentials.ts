import { check, checkOptions, SCALAR } from './checks.ts';
import { segmentOf, targetOf } from './exchange.ts';
import { isRecord, isString, isTextOrNull, listOf, shapeOf } from './guards.ts';
import {
  expectDocument,
  type ManageCalls,
  type ManageReadOptions,
  type WriteOptions,
  type WriteResult,
} from './manage-call.ts';

/** What a credential allows. `true` stands for everything, a list for these paths and all below them. */
export interface CredentialScopes {
  readonly read?: true | readonly string[];
  readonly write?: true | readonly string[];
  readonly rules?: true;
  /** The networks in which it may bind and release addresses of hosts. */
  readonly addresses?: true | readonly string[];
  readonly metrics?: true;
  readonly backup?: true;
  readonly membership?: true;
  readonly admin?: true;
}

export interface ManagedCredential {
  readonly name: string;
  readonly type: 'token' | 'certificate';
  readonly scopes: CredentialScopes;
  /** ISO 8601. */
  readonly created: string;
  /** ISO 8601. Null: never. */
  readonly expires: string | null;
}

export interface NewCredential {
  readonly scopes: CredentialScopes;
  /** A date (`2027-01-31`) or a time from now (`90d`, `12h`). Default: never. */
  readonly expires?: string | null;
  /** Accepts a client certificate with this name, instead of a token. */
  readonly certificate?: boolean;
}

/** The sender of a request, as a node sees it. */
export interface OwnCredential {
  /** Null: the port needs no token, or the request has the token from the node's settings instead of a credential. */
  readonly name: string | null;
  readonly scopes: CredentialScopes;
  /** The version of the node's state. */
  readonly version: number;
}

/** Who may use the manage and the cluster port: `manage.credentials`. */
export class ManagedCredentials {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /**
   * Returns the name and the scopes (permissions) of this client's own credential. No particular scope is required.
   */
  async whoami(options: ManageReadOptions = {}): Promise<OwnCredential> {
    const { document, version } = await this.#calls.get('/v1/whoami', '/', {}, options);
    const { name, scopes } = expectDocument(document, isOwnCredential, "a credential's name and scopes");
    return { name, scopes, version };
  }

  /** Lists the credentials with their scopes (permissions) and expiration times. The tokens are not returned. */
  async list(options: ManageReadOptions = {}): Promise<readonly ManagedCredential[]> {
    const { document } = await this.#calls.get('/v1/credentials', '/', {}, options);
    return expectDocument(document, isCredentialList, 'a list of credentials').credentials;
  }

  /**
   * Creates a credential. Its `token` is returned only by this call. Existing tokens with the same name stay valid. If a
   * response is lost and the client retries, the first attempt leaves behind an extra token that nobody has received.
   */
  async make(
    name: string,
    credential: NewCredential,
    options: WriteOptions = {},
  ): Promise<ManagedCredential & { readonly token?: string }> {
    const request = { method: 'PUT', target: targetOfName(name), body: credential } as const;
    const { document } = await this.#calls.make(request, options);
    return expectDocument(document, isCredential, 'a credential');
  }

  /**
   * Revokes all credentials with this name on all nodes. With `keep: 'newest'`, revokes only the tokens that are older
   * than the newest token.
   */
  async revoke(
    name: string,
    given: WriteOptions & { readonly keep?: 'newest' | undefined } = {},
  ): Promise<WriteResult> {
    const { keep, ...options } = checkOptions(given);
    return this.#calls.write({ method: 'DELETE', target: targetOfName(name, keep) }, options);
  }
}

function targetOfName(name: string, keep?: 'newest'): string {
  return targetOf('/v1/credentials', segmentOf(String(check('the name', name, SCALAR))), { keep });
}

/** The response body of `PUT /v1/credentials/NAME`. */
export type CreatedCredentialBody = ManagedCredential & { readonly token?: string };

const isCredential = shapeOf<CreatedCredentialBody>({
  name: isString,
  scopes: isRecord,
  expires: isTextOrNull,
});

/** The response body of `GET /v1/whoami`. The version is in a header. */
export type OwnCredentialBody = Omit<OwnCredential, 'version'>;

const isOwnCredential = shapeOf<OwnCredentialBody>({ name: isTextOrNull, scopes: isRecord });

/** The response body of `GET /v1/credentials`. */
export interface CredentialListBody {
  readonly credentials: readonly ManagedCredential[];
}

const isCredentialList = shapeOf<CredentialListBody>({ credentials: listOf(isCredential) });
