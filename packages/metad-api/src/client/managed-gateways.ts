import { isList, isRecord } from './documents.ts';
import { targetOf } from './exchange.ts';
import {
  expectDocument,
  type ManageCalls,
  type ManageReadOptions,
  type WriteOptions,
  type WriteResult,
} from './manage-call.ts';
import { segmentOf } from './managed-records.ts';
import { MetadError } from './metad-error.ts';

/** One key of a gateway. A gateway is listed twice while its key is rotated. */
export interface ManagedGateway {
  readonly name: string;
  /** The networks whose NICs it may name. */
  readonly networks: readonly string[];
  /** The SHA-256 of the public key (SPKI), in hex. */
  readonly fingerprint: string;
  /** ISO 8601. */
  readonly created: string;
  /** ISO 8601. Null: never. */
  readonly expires: string | null;
}

export interface NewGateway {
  readonly networks: readonly string[];
  /** An Ed25519 public key, as PEM. */
  readonly publicKey: string;
  /** A date (`2027-01-31`) or a time from now (`90d`, `12h`). Default: never. */
  readonly expires?: string | null;
}

/** The response body of `GET /v1/gateways`. */
export interface GatewayListBody {
  readonly gateways: readonly ManagedGateway[];
}

/** The gateways on hypervisors, which name guests by their NICs: `manage.gateways`. It needs feature level 6. */
export class ManagedGateways {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /** Lists the keys by name, and those of one name from the oldest to the newest. */
  async list({ consistency, ...options }: ManageReadOptions = {}): Promise<readonly ManagedGateway[]> {
    const target = targetOf('/v1/gateways', '/', { consistency });
    const { document, version } = await this.#calls.read(target, options);
    if (document === null)
      throw new MetadError('notFound', 'this node has no /v1/gateways; upgrade it', { status: 404, version });
    return expectDocument(document, isGatewayList, 'a list of gateways').gateways;
  }

  /** Accepts a key. Earlier keys of the name stay valid. Adding the same key again changes nothing. */
  async add(name: string, gateway: NewGateway, options: WriteOptions = {}): Promise<ManagedGateway> {
    const request = { method: 'PUT', target: targetOfName(name), body: gateway } as const;
    const { document } = await this.#calls.make(request, options);
    return expectDocument(document, isGateway, 'a gateway');
  }

  /** Revokes all keys of a gateway, or with `keep` only its older ones. Every node ends their open requests. */
  async remove(
    name: string,
    { keep, ...options }: WriteOptions & { readonly keep?: 'newest' | undefined } = {},
  ): Promise<WriteResult> {
    return this.#calls.write({ method: 'DELETE', target: targetOfName(name, keep) }, options);
  }
}

function targetOfName(name: string, keep?: 'newest'): string {
  return targetOf('/v1/gateways', `/${segmentOf(name)}`, { keep });
}

function isGateway(document: unknown): document is ManagedGateway {
  return isRecord(document) && typeof document.name === 'string' && Array.isArray(document.networks);
}

function isGatewayList(document: unknown): document is GatewayListBody {
  return isRecord(document) && isList(document.gateways, isGateway);
}
