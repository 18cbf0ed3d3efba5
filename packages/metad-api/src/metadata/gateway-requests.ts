import { MAX_REPORT_BYTES, readReport } from '../delivery/gateways/gateway-report.ts';
import type { HeardGateways } from '../delivery/gateways/heard-gateways.ts';
import type { Inventories } from '../delivery/gateways/inventories.ts';
import type { Recorder } from '../delivery/request-log/recorder.ts';
import type { Caller, Callers } from '../hosts/callers.ts';
import type { Holder } from '../hosts/enrollment.ts';
import type { Gateways } from '../hosts/gateways.ts';
import { type Answer, answerOf, CONNECTION_RESET, withFields } from '../http/answer.ts';
import type { ApiRequest, EventSink, ResponseWriter } from '../http/api-request.ts';
import {
  HOST_HEADER,
  NIC_HEADER,
  QUERY_HEADER,
  REPORT_HEADER,
  SINCE_HEADER,
} from '../http/gateway-protocol.ts';
import { canonicalAddress } from '../http/ip-address.ts';
import type { Observer } from '../http/observer.ts';
import { badRequest, type Checked, ok, refuse, STATUS_OF } from '../http/problem.ts';
import { readBody } from '../http/read-body.ts';
import type { Transfers } from '../http/transfers.ts';
import type { Freshness } from '../read/freshness.ts';
import type { MetadataApi } from './metadata-api.ts';
import { errorAnswer } from './reply.ts';

/** The name in metrics of a gateway's probes, and of its requests that are for no guest. */
const GATEWAY_ROUTE = 'gateway';

const UNKNOWN_QUERY = badRequest(
  'X-Metad-Gateway-Query: expected "status", or "vms" or "inventory" in a POST',
);

interface RequestParts {
  readonly metadata: MetadataApi;
  readonly gateways: Gateways;
  readonly callers: Callers;
  readonly freshness: Freshness;
  readonly observer: Observer;
  readonly recorder: Recorder;
  readonly heardGateways: HeardGateways;
  readonly transfers: Transfers;
  readonly inventories: Inventories;
  readonly describeNode: ((gateways: number) => object) | undefined;
}

/**
 * Stands between the connections of gateways and the metadata API. It answers a gateway's probes, takes its reports of
 * VMs, and refuses what its key does not allow. All other requests go to the metadata API. Their answers confirm the
 * guest's NIC: they repeat `NIC_HEADER`, without which the gateway relays no answer.
 */
export class GatewayRequests {
  readonly #parts: RequestParts;

  constructor(parts: RequestParts) {
    this.#parts = parts;
  }

  /** Answers one request of a connection that has proved the key `fingerprint`. Never throws. */
  handle(request: ApiRequest, writer: ResponseWriter, fingerprint: string): void {
    const { metadata, callers, heardGateways } = this.#parts;
    try {
      const caller = request.header(QUERY_HEADER) === undefined ? callers.identify(request) : null;
      if (caller?.client) {
        heardGateways.noteRequest(caller.gateway ?? '', addressOf(request), caller.client);
        metadata.handle(request, this.#confirming(request, writer, caller.client));
      } else
        this.#answerGateway(request, writer, fingerprint).catch((error) =>
          this.#fail(request, writer, error),
        );
    } catch (error) {
      this.#fail(request, writer, error);
    }
  }

  /**
   * Notes a connection or a request whose key has expired or is revoked. Ignores a key that the state does not know.
   */
  noteRefusal(fingerprint: string, peer: Pick<ApiRequest, 'peerAddress'>): void {
    const key = this.#parts.gateways.recall(fingerprint);
    if (key !== null) this.#parts.heardGateways.noteRefusal(key, addressOf(peer));
  }

  #fail(request: ApiRequest, writer: ResponseWriter, error: unknown): void {
    const exchange = this.#parts.observer.begin('metadata', request.method);
    exchange.fail(error);
    exchange.end(GATEWAY_ROUTE, STATUS_OF.internal);
    writer.answer(CONNECTION_RESET, exchange.requestId);
  }

  /** Answers a request that is for no guest: a probe, a report, or one that is refused. */
  async #answerGateway(request: ApiRequest, writer: ResponseWriter, fingerprint: string): Promise<void> {
    const { observer, freshness, recorder } = this.#parts;
    const exchange = observer.begin('metadata', request.method);
    const posted = request.method === 'POST' ? request.header(QUERY_HEADER) : undefined;
    const respond = () =>
      posted === 'vms' || posted === 'inventory'
        ? this.#takeReport(request, fingerprint)
        : this.#status(request, fingerprint);
    // A node that can't serve may not know the key either. The gateway must try another node.
    const status = freshness.findProblem() === null ? await respond() : ok(CONNECTION_RESET);
    const answer = status.type === 'ok' ? status.value : errorAnswer(status.problem, null);
    if (status.type === 'problem') {
      if (status.problem.reason === 'unauthorized') this.noteRefusal(fingerprint, request);
      const refusal = { status: answer.status, reason: status.problem.message };
      recorder.noteMalformed(
        { peerAddress: request.peerAddress, gatewayKey: fingerprint, ...refusal },
        exchange.requestId,
      );
    }
    exchange.end(GATEWAY_ROUTE, answer.status);
    writer.answer(answer, exchange.requestId);
  }

  #status(request: ApiRequest, fingerprint: string): Checked<Answer> {
    const { freshness, gateways, heardGateways, inventories, callers } = this.#parts;
    const key = gateways.check(fingerprint);
    if (key.type === 'problem') return key;
    const query = request.header(QUERY_HEADER);
    const isForNic = query === undefined || request.header(NIC_HEADER) !== undefined;
    const nic = isForNic ? gateways.findNic(request, fingerprint) : null;
    if (nic?.type === 'problem') return nic;
    if (query !== 'status') return refuse(UNKNOWN_QUERY);
    const { name, networks } = key.value;
    const current = !freshness.isStale && !freshness.isLastState && !freshness.isStopping;
    const caller = nic && callers.identify(request);
    const host = caller && { host: this.#holderOf(caller)?.host ?? null };
    const wantsVms = heardGateways.noteProbe(key.value, addressOf(request), request.header(REPORT_HEADER));
    const about = host ?? this.#parts.describeNode?.(heardGateways.senders.size);
    const wantsInventory = inventories.wantedFrom(name, addressOf(request));
    const answer = jsonAnswer({
      name,
      networks,
      current,
      ...about,
      ...(wantsVms && { wantsVms }),
      wantsInventory,
    });
    return ok(caller === null ? answer : withFields(answer, this.#confirmation(request, caller)));
  }

  async #takeReport(request: ApiRequest, fingerprint: string): Promise<Checked<Answer>> {
    const { gateways, transfers, heardGateways, inventories } = this.#parts;
    const key = gateways.check(fingerprint);
    if (key.type === 'problem') return key;
    const [address, digest = ''] = [addressOf(request), request.header(REPORT_HEADER)];
    const body = await readBody(request, { maxBytes: MAX_REPORT_BYTES, budget: transfers.received });
    if (body.type === 'problem') return body;
    if (request.header(QUERY_HEADER) === 'inventory') {
      const problem = inventories.take(key.value.name, body.value);
      return problem === null ? ok(jsonAnswer({})) : refuse(problem);
    }
    const report = readReport(body.value, digest, key.value);
    if (report.type === 'problem') return report;
    heardGateways.noteReport(key.value, address, report.value);
    return ok(jsonAnswer({}));
  }

  #holderOf({ client, refusal }: Caller): Holder | null {
    return client === null || refusal ? null : this.#parts.gateways.holders.get(client);
  }

  #confirmation(request: ApiRequest, caller: Caller): string[] {
    const holder = this.#holderOf(caller);
    const nic = nicField(request);
    if (holder === null) return nic;
    return [...nic, HOST_HEADER, encodeURIComponent(holder.host), SINCE_HEADER, String(holder.since)];
  }

  /**
   * Wraps a writer, so that it confirms the NIC, and sends nothing once the key no longer allows that NIC. It sends no data
   * once the NIC is enrolled for another VM, which can happen while a request is open.
   */
  #confirming(request: ApiRequest, writer: ResponseWriter, client: string): ResponseWriter {
    const identify = () => this.#parts.callers.identify(request);
    const maySee = (caller: Caller) => caller.client === client && caller.refusal === undefined;
    return {
      answer: (answer, requestId) => {
        // A reset and a 500 show no data, so they need no check of the key. That check reads the state, which may be
        // unreadable now.
        if (answer === CONNECTION_RESET || answer.status === STATUS_OF.internal)
          return writer.answer(withFields(answer, nicField(request)), requestId);
        const caller = identify();
        const isAllowed = answer.status < STATUS_OF.badRequest ? maySee(caller) : caller.client === client;
        writer.answer(
          isAllowed ? withFields(answer, this.#confirmation(request, caller)) : CONNECTION_RESET,
          requestId,
        );
      },
      open: (fields, requestId) =>
        guarded(writer.open([...fields, ...this.#confirmation(request, identify())], requestId), () =>
          maySee(identify()),
        ),
    };
  }
}

/** All nodes must name an address alike, whether they listen on IPv4 or on IPv6. */
function addressOf({ peerAddress = '' }: Pick<ApiRequest, 'peerAddress'>): string {
  return canonicalAddress(peerAddress) ?? peerAddress;
}

function jsonAnswer(document: object): Answer {
  return answerOf({ form: { format: 'json', pretty: false }, body: JSON.stringify(document), version: null });
}

function nicField(request: ApiRequest): string[] {
  return [NIC_HEADER, request.header(NIC_HEADER) ?? ''];
}

function guarded(sink: EventSink, isAllowed: () => boolean): EventSink {
  return {
    write(chunk) {
      if (isAllowed()) return sink.write(chunk);
      sink.destroy();
      return false;
    },
    onceWritable: (listener) => sink.onceWritable(listener),
    end: () => sink.end(),
    destroy: () => sink.destroy(),
  };
}
