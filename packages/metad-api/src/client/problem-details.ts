export const REMEDIES = [
  /** Repeat the write with `takeOver`. */
  'takeOver',
  /** Repeat the write with `takeData`. */
  'takeData',
  /** Repeat the undo with `overwrite`. */
  'overwrite',
  /** Repeat the undo with `expose`. */
  'expose',
  /** Repeat the write as a batch with `expose`. */
  'exposeTenant',
  /** Look for another version in the history. */
  'readHistory',
  /** Read the present state, and follow the changes from there. */
  'listAnew',
  /** Write a range instead of an address. */
  'useRange',
  /** Give the network the session mode `off`. */
  'sessionOff',
  /** Write data at `path`, which a mapping leads to. */
  'fillTarget',
  /** Read the other warnings elsewhere: they did not fit into the response. */
  'listWarnings',
  /** Request the backup again when the node has finished another one. */
  'waitForBackup',
  /** Repeat the write after `Retry-After`: the node or the leader is overloaded, and has written nothing. */
  'retryLater',
  /** Wait until the holder's lease has ended. */
  'waitForLease',
  /** Stop acting as the holder of the lease, and acquire it again. */
  'acquireLease',
] as const;

/** Identifies what would help. Unlike the words of a message, these names never change. */
export type Remedy = (typeof REMEDIES)[number];

/** The parts of an error message or of a warning, for programs that act on it or word it differently. */
export type ProblemDetails = {
  /** Says what is wrong. It does not include `position`, `parameter` and `advice`. */
  readonly cause: string;
  /** The refused item of a batch. `index` counts from 0. */
  readonly position?: { readonly list: 'if' | 'do'; readonly index: number };
  /** The refused parameter or header. */
  readonly parameter?: string;
  /** The path of the data that this is about. */
  readonly path?: string;
  /** The boot file that this is about. `cause` starts with this name. */
  readonly file?: string;
  /** Says what to do, in the terms of the HTTP API. */
  readonly advice?: string;
  readonly remedy?: Remedy;
};

/** The response body of an error, in the format of the original API. The client reads `message` and `details`. */
export interface ProblemBody {
  readonly code: number;
  readonly message: string;
  readonly type: 'ERROR';
  readonly details?: ProblemDetails;
}

/** Warnings, and for each its details or null. `warningDetails` is absent if none has any. */
export interface Warned {
  readonly warnings?: readonly string[];
  readonly warningDetails?: readonly (ProblemDetails | null)[];
}

/** Keeps the fields that this release knows. Returns null if the node has sent no details. */
export function readDetails(sent: unknown): ProblemDetails | null {
  const { cause, position, parameter, path, file, advice, remedy } = Object(sent);
  if (typeof cause !== 'string') return null;
  const { list, index } = Object(position);
  return {
    cause,
    ...((list === 'if' || list === 'do') && Number.isInteger(index) && { position: { list, index } }),
    ...(typeof parameter === 'string' && { parameter }),
    ...(typeof path === 'string' && { path }),
    ...(typeof file === 'string' && { file }),
    ...(typeof advice === 'string' && { advice }),
    ...(REMEDIES.includes(remedy) && { remedy }),
  };
}
