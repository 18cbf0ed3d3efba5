import { ROOT } from '@metad/kv-store/internal';
import type { Answer } from '../http/answer.ts';
import type { ApiRequest, ResponseWriter } from '../http/api-request.ts';
import { createCrossOrigin } from '../http/headers.ts';
import type { Form } from '../http/negotiate.ts';
import type { Observer } from '../http/observer.ts';
import { type Checked, methodNotAllowed, NOT_FOUND } from '../http/problem.ts';
import { PLAIN_TEXT } from '../render/error-answer.ts';
import type { Caller } from '../view/caller.ts';
import { FAVICON } from '../view/mapping.ts';
import { Admission, type AdmissionParts } from './admission.ts';
import type { EventStreams } from './event-streams.ts';
import { GuestReader, type Read } from './guest-reader.ts';
import { LongPoll, type PollParts } from './long-poll.ts';
import { OpenPermits } from './open-permits.ts';
import { PendingResponse, type Reply, type ResponseParts } from './pending-response.ts';
import { Permits } from './permits.ts';
import { PREFLIGHT, type RouteResult } from './request-kinds.ts';

/** The optional parts come from features, and `metad-apps.ts` connects them. */
interface MetadataParts
  extends AdmissionParts,
    Omit<PollParts, 'admission' | 'guestReader'>,
    Omit<ResponseParts, 'crossOrigin' | 'permits' | 'openPermits'> {
  readonly observer: Observer;
  readonly streams: EventStreams;
  /** Serves the routes that features add, such as requests for tokens. */
  readonly route?: (response: PendingResponse, caller: Caller) => RouteResult;
  readonly onIgnoredVersion?: ((client: string | null, parameter: string) => void) | undefined;
  readonly onIgnoredWait?: ((client: string | null, value: string) => void) | undefined;
}

/** The metadata API: serves reads, long polls and streams. DESIGN.md describes the numbered steps of a read. */
export class MetadataApi {
  readonly openPermits: OpenPermits;
  readonly #parts: MetadataParts;
  readonly #admission: Admission;
  readonly #reader: GuestReader;
  readonly #responseParts: ResponseParts;
  readonly #pollParts: PollParts;

  constructor(parts: MetadataParts) {
    this.#parts = parts;
    this.#admission = new Admission(parts);
    this.#reader = new GuestReader(parts, this.#admission);
    const origins = parts.settings.allowedOrigins;
    const crossOrigin = origins.length > 0 ? createCrossOrigin(origins) : null;
    const permits = new Permits(parts);
    this.openPermits = new OpenPermits({ ...parts, permits });
    this.#responseParts = { ...parts, crossOrigin, permits, openPermits: this.openPermits };
    this.#pollParts = { ...parts, admission: this.#admission, guestReader: this.#reader };
  }

  /** Responds to one request, in the same turn of the event loop unless it has to wait. Never throws. */
  handle(request: ApiRequest, writer: ResponseWriter): void {
    // 1. Parse the path and the options.
    const exchange = this.#parts.observer.begin('metadata', request.method);
    const response = new PendingResponse(request, writer, exchange, this.#responseParts);
    try {
      // 2. Identify the caller, in a state that is fresh enough.
      const caller = this.#admission.admit(response);
      if (caller instanceof Promise)
        this.#routeLater(response, caller).catch((error) => response.fail(error));
      else response.send(this.#route(response, caller));
    } catch (error) {
      response.fail(error);
    }
  }

  async #routeLater(response: PendingResponse, admission: Promise<Checked<Caller>>): Promise<void> {
    const caller = await admission;
    if (caller.type === 'ok') response.send(this.#route(response, caller.value));
    else response.send(this.#reader.refuse(caller.problem, PLAIN_TEXT));
  }

  /** Handles every request that is not a read of the tree. */
  #route(response: PendingResponse, caller: Caller): Reply {
    const { boots, freshness, patches, route } = this.#parts;
    const { request, options, path } = response;
    const { method } = request;
    const { form } = options;
    const isRead = method === 'GET' || method === 'HEAD';
    response.addressTo(caller);
    if (options.base !== null) response.copy = patches.copyOf(options.base, response.client, path ?? '');
    if (caller.refusal) response.access = 'none';

    const held = boots?.holdUnregistered(response, caller);
    if (held) return this.#unwrap(held, form);
    // A load balancer's health check needs no client, so it works whether or not the load balancer is trusted.
    if (isRead && path === FAVICON && caller.via === 'connection' && caller.refusal)
      return this.#reader.refuse(NOT_FOUND, form);
    // `NOT_FOUND` means that a proxy has specified an unknown instance. A long poll or a stream may stay open until
    // that instance is registered.
    if (caller.refusal && !(caller.refusal === NOT_FOUND && options.staysOpen))
      return this.#reader.refuse(freshness.findProblem() ?? caller.refusal, form);
    const routed = route?.(response, caller) ?? null;
    if (routed instanceof Promise) return routed.then((result) => this.#unwrap(result, form));
    if (routed !== null) return this.#unwrap(routed, form);

    if (method === 'OPTIONS' && response.crossOriginFields.length > 0) return PREFLIGHT;
    if (!isRead) return this.#reader.refuse(methodNotAllowed('GET, HEAD'), form);
    if (path === null || path === FAVICON)
      return this.#reader.refuse(response.pathProblem ?? NOT_FOUND, form);
    return this.#serveRead(response, caller, path);
  }

  #serveRead(response: PendingResponse, caller: Caller, path: string): Reply {
    const { boots, clock, consistency, freshness, onIgnoredVersion, onIgnoredWait } = this.#parts;
    const { request, options, client } = response;
    const { form, hasEnvelope, timeoutMs } = options;
    // 3. Obtain the permit.
    const refusal = response.admit(caller) ?? options.problem;
    if (refusal !== null) return this.#reader.refuse(freshness.findProblem() ?? refusal, form);
    const versions = path === ROOT && !options.hasQuery && boots?.listVersions(request);
    if (versions) return versions;
    const waitsUntil = timeoutMs === null ? undefined : clock.now() + timeoutMs;
    const { namedBy, guestAddress } = caller;
    const { gatewayKey } = request;
    const read: Read = {
      client,
      path,
      form,
      namedBy,
      guestAddress,
      gatewayKey,
      hasEnvelope,
      waitsUntil,
      response,
    };

    if (options.isStream) return this.#parts.streams.open(read).then((opened) => this.#unwrap(opened, form));
    if (timeoutMs !== null) {
      if (options.ignoredVersion !== null) onIgnoredVersion?.(client.name, options.ignoredVersion);
      return new LongPoll(read, this.#pollParts).begin(timeoutMs);
    }
    if (options.ignoredWait !== null) onIgnoredWait?.(client.name, options.ignoredWait);
    // 4 and 5. Take the response from the cache, or read it. `PendingResponse.send` is step 6.
    return this.#reader.answerAfter(consistency.ensure(response), read);
  }

  #unwrap<T>(result: Checked<T>, form: Form): T | Answer {
    return result.type === 'ok' ? result.value : this.#reader.refuse(result.problem, form);
  }
}
