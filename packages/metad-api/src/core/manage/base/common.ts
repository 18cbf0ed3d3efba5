import type { Leaf, Operations, Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { Page } from '../../../client/managed-records.ts';
import type { ProblemBody } from '../../../client/problem-details.ts';
import type { Identity } from '../../credentials/credential.ts';
import { type Answer, answerOf } from '../../http/answer.ts';
import { CONTENT_TYPE, type Form } from '../../http/negotiate.ts';
import type { Checked, Problem } from '../../http/problem.ts';
import type { CachedReader } from '../../read/cached-reader.ts';
import type { Freshness } from '../../read/freshness.ts';
import type { ReadScheduler, ScheduledRead } from '../../read/read-scheduler.ts';
import type { SharedBarriers } from '../../read/shared-barriers.ts';
import type { Document } from '../../render/document.ts';
import { formKeyOf, problemAnswer, renderDocument } from '../../render/render.ts';
import type { Replica } from '../../replica.ts';
import type { WideShapeOf } from '../../routing/client-types.ts';
import type { Content, PortContext, ProblemForm, Result } from '../../routing/context.ts';
import { respond } from '../../routing/respond.ts';
import { CONSISTENCY, queryOf, response, type SchemaOf, wholeNumber } from '../../routing/schemas.ts';
import type { MetadSettings } from '../../settings.ts';
import type { Steps } from '../../steps.ts';
import type { Clients } from '../../view/clients.ts';
import type { Branch, ReadLimits } from '../../view/leaf-reader.ts';
import type { CatchUp } from '../../wait/catch-up.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import type { Clock } from '../../wait/deadlines.ts';
import { DETAILS } from './details-schema.ts';
import type { HostWrites } from './host-writes.ts';
import type { CheckedWrite } from './write-plan.ts';

// Helpers that most routes of the manage API use: the parts of the node, common query parameters, and functions that
// respond with a document.

/** The parts of a node that the routes of the manage port use. */
export interface ManageParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly freshness: Freshness;
  readonly staleGuard: { readonly isRefusing: boolean };
  readonly barriers: SharedBarriers;
  readonly catchUp: CatchUp;
  /** The compiled mapping and rules of each client of the metadata port. */
  readonly clients: Clients;
  /** Serves reads in the same way as the metadata API. */
  readonly reader: CachedReader;
  /** Serves all other reads of the state. */
  readonly scheduler: ReadScheduler;
  readonly settings: MetadSettings;
  readonly clock: Clock;
  readonly hostWrites?: HostWrites;
  /** Refuses data that a feature interprets, if they are invalid. Implemented by `vm/groups`. */
  readonly findInvalidData?: (operations: Operations, identity: Identity) => Problem | null;
  /** Tries a write without storing it. Implemented by `extensions/history`. */
  readonly preview?: (write: CheckedWrite) => Promise<Result>;
  /** Reads a branch at an earlier version. Implemented by `extensions/history`. */
  readonly readPastTree?: (
    view: StateView,
    at: Branch & { readonly version: Version },
    limits: ReadLimits,
  ) => Steps<Checked<readonly Leaf[]>>;
}

/** The parameters of every route. */
export const FORMAT_QUERY = {
  pretty: z.string().optional().describe('Format JSON with line breaks; "false" turns it off'),
};

export const WRITE_QUERY = queryOf(z.object(FORMAT_QUERY));

export const VERSION = wholeNumber(
  { min: 0, max: Number.MAX_SAFE_INTEGER },
  'expected a version, such as the X-Metad-Version of an earlier response',
);

/** The parameters of every read. `Freshness` evaluates them, as for the metadata port. */
export const READ_QUERY = {
  ...FORMAT_QUERY,
  consistency: CONSISTENCY.optional(),
  min_version: VERSION.optional(),
  max_lag: z
    .string()
    .regex(/^(?:\d+(?:\.\d+)?)?$/, 'expected a number of seconds')
    .optional(),
};

export const LIMIT = wholeNumber({ min: 1, max: 999_999_999 }, 'expected a number of entries, at least 1');
const PAGE = { standard: 100, max: 1000 };

/** Returns the number of entries of a page, for the value of a `LIMIT` parameter. */
export function pageSize(limit: number = PAGE.standard): number {
  return Math.min(limit, PAGE.max);
}

/**
 * Creates the cursor of a page from its last name or path. The cursor contains no state of the node, so it stays valid
 * on every node and after every change.
 */
export function cursorOf(name: string): string {
  return Buffer.from(name).toString('base64url');
}

export function nameIn(cursor: string): string {
  return Buffer.from(cursor, 'base64url').toString();
}

/** Declares a response that is sent as JSON, as YAML, or as text with one line per leaf. */
export function contentOf(document: z.ZodType): Content {
  return { ...documentContent(document), [CONTENT_TYPE.text]: z.string() };
}

/** Declares the `responses` of a route that sends JSON or YAML. Clients that want text get JSON. */
export function documentResponses(description: string, document: z.ZodType) {
  return { 200: response(description, documentContent(document)) };
}

function documentContent(document: z.ZodType): Content {
  return { [CONTENT_TYPE.json]: document, [CONTENT_TYPE.yaml]: document };
}

export function pageSchema(collection: string, item: z.ZodType) {
  const cursor = z.string().nullable() satisfies SchemaOf<Page<unknown>['cursor']>;
  return z.object({ [collection]: z.array(item), cursor });
}

const PROBLEM = contentOf(
  z
    .object({
      code: z.int(),
      message: z.string(),
      type: z.literal('ERROR'),
      details: DETAILS.optional(),
    } satisfies WideShapeOf<ProblemBody>)
    .meta({ id: 'Problem' }),
);

/**
 * The error format of the original API. Errors of `/v1` carry the current version. `ReadScheduler` renders the problems that
 * a read of the state finds, with the version of that read.
 */
export function manageErrorFormat(present: { readonly version: Version }): ProblemForm {
  return {
    render: (problem, { basePath, form }) =>
      problemAnswer(problem, form, basePath.startsWith('/v1/') ? present.version : null),
    contentAt: () => PROBLEM,
  };
}

export function documentAnswer(
  document: Document,
  form: Form,
  options: { readonly version: Version; readonly headers?: Readonly<Record<string, string>> },
): Answer {
  const shown = documentForm(form);
  return answerOf({ form: shown, body: renderDocument(document, shown), ...options });
}

/** Returns the format in which to send a document that has no text format. */
export function documentForm(form: Form): Form {
  return form.format === 'text' ? { ...form, format: 'json' } : form;
}

/**
 * Responds with a document that `read` builds from the state. The document is read in several steps, and rendered in a
 * single step. Concurrent requests with equal keys share the response, so the key must contain everything besides the
 * state that `read` depends on.
 */
export async function answerDocument(
  c: PortContext,
  scheduler: ReadScheduler,
  key: string,
  read: (view: StateView) => Steps<Checked<Document>>,
  headersAt?: (version: Version) => Readonly<Record<string, string>>,
): Promise<Response> {
  const { http, form } = c.var;
  const ask = (view: StateView, version: Version): ScheduledRead => ({
    key: `${formKeyOf(form)} ${key}`,
    form,
    version,
    *read() {
      const document = yield* read(view);
      if (document.type === 'problem') return document;
      return {
        type: 'made',
        answer: documentAnswer(document.value, form, {
          version,
          ...(headersAt && { headers: headersAt(version) }),
        }),
      };
    },
  });
  return respond(c, await scheduler.run(ask, form, http));
}
