/** The configurable settings of both APIs. Limits that nobody needs to change are constants next to the code they limit. */
export interface MetadSettings {
  /**
   * Whether `X-Forwarded-For` from a trusted proxy identifies the client. Otherwise the peer of the connection is the
   * client.
   */
  readonly xff: boolean;
  /**
   * Addresses or prefixes (`10.0.9.0/28`) of trusted proxies. The client is the right-most address in the header that
   * is not one of them. An empty list trusts only the proxies on this machine.
   */
  readonly trustedProxies: readonly string[];
  /** The secrets with which OpenStack's metadata proxy may sign instance ids. Default: none. */
  readonly neutronSecrets?: readonly string[];
  /** Origins of web pages that may read the metadata API; `*` for all. */
  readonly allowedOrigins: readonly string[];
  /**
   * Whether a request for `/` with EC2's token header gets the list of EC2's API versions, and not the data. Default:
   * false.
   */
  readonly listsEc2Versions?: boolean;
  /** Whether the boot files of a guest behind a gateway may share a recent read barrier. Default: false. */
  readonly sharesBootBarriers?: boolean;
  /** Maximum size of one request body. */
  readonly maxBodyBytes: number;
  /** Maximum size of all request bodies in memory. */
  readonly maxBodiesBytes: number;
  /** Maximum memory for the large writes that are parsed and in progress. Default: 48 MiB. */
  readonly maxParsedBytes?: number;
  /** Maximum memory for large responses that clients have not read yet. Default: 256 MiB. */
  readonly maxSentBytes?: number;
  readonly maxValueBytes: number;
  /** Maximum number of values in one write. */
  readonly maxLeaves: number;
  readonly maxPathDepth: number;
  readonly maxPathBytes: number;
  /** Maximum number of long polls and streams. Further ones get status 503. */
  readonly maxWaiters: number;
  /**
   * A lower maximum for the long polls and streams with a connection of their own, as file descriptors may be scarce.
   * This limit does not apply to requests on the HTTP/2 connection of a gateway.
   */
  readonly maxWaitingConnections?: number | undefined;
  /** Maximum number of long polls and streams per client address (0 = no limit). Further ones get status 429. */
  readonly maxWaitersPerAddress: number;
  /** Duration of a long poll without a `timeout` parameter. */
  readonly waitTimeoutSeconds: number;
  /** Maximum duration of a long poll. A longer `timeout` is reduced to this. */
  readonly maxWaitTimeoutSeconds: number;
  /** Maximum random delay of the response to a change, without a `jitter` parameter. */
  readonly waitJitterSeconds: number;
  /** Maximum time that a request waits for this node to reach a version that its client has seen elsewhere. */
  readonly catchUpTimeoutMs: number;
  /**
   * The manage API accepts each of these tokens as `Authorization: Bearer …`. With an empty list, the port is open
   * unless the cluster has stored credentials.
   */
  readonly manageTokens: readonly string[];
  /** Host names under which the manage port may be called, in lower case. Addresses and `localhost` are always allowed. */
  readonly allowedHosts: readonly string[];
  /** Maximum memory for cached responses. */
  readonly maxAnswerCacheBytes: number;
  /** Maximum number of clients whose compiled rules and mapping are cached. */
  readonly maxCachedClients: number;
  /** Maximum number of recent changes in memory. They tell whether a client with an older version has missed a change. */
  readonly maxWindowChanges: number;
  /** Maximum memory for recent changes. */
  readonly maxWindowBytes: number;
}

export const DEFAULT_METAD_SETTINGS: MetadSettings = {
  xff: false,
  trustedProxies: [],
  allowedOrigins: [],
  maxBodyBytes: 8 * 1024 * 1024,
  maxBodiesBytes: 64 * 1024 * 1024,
  maxValueBytes: 1024 * 1024,
  maxLeaves: 100_000,
  maxPathDepth: 64,
  maxPathBytes: 2048,
  maxWaiters: 20_000,
  maxWaitersPerAddress: 10_000,
  waitTimeoutSeconds: 25,
  maxWaitTimeoutSeconds: 600,
  waitJitterSeconds: 0,
  catchUpTimeoutMs: 5000,
  manageTokens: [],
  allowedHosts: [],
  maxAnswerCacheBytes: 64 * 1024 * 1024,
  maxCachedClients: 32_768,
  maxWindowChanges: 8192,
  maxWindowBytes: 8 * 1024 * 1024,
};

/** Fills in the defaults. */
export function completeSettings(given: MetadSettings): MetadSettings {
  // Ignoring this key would leave the manage API open.
  if ('manageToken' in given && given.manageToken)
    throw new TypeError('there is no setting manageToken; pass the token in the list manageTokens');
  return { ...DEFAULT_METAD_SETTINGS, ...given };
}
