import { type Answer, answerOf, CONNECTION_RESET, withFields } from '../../../core/http/answer.ts';
import type { ApiRequest, ResponseWriter } from '../../../core/http/api-request.ts';
import { canonicalAddress } from '../../../core/http/ip-address.ts';
import type { Observer } from '../../../core/http/observer.ts';
import { badRequest, type Checked, ok, refuse, STATUS_OF, unavailable } from '../../../core/http/problem.ts';
import { readBody } from '../../../core/http/read-body.ts';
import type { Transfers } from '../../../core/http/transfers.ts';
import type { MetadataApi } from '../../../core/metadata/metadata-api.ts';
import type { Freshness } from '../../../core/read/freshness.ts';
import { errorAnswer } from '../../../core/render/error-answer.ts';
import { isInvited, type Replica } from '../../../core/replica.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Callers } from '../../callers/callers.ts';
import { UNASSIGNED } from '../../records/assignments.ts';
import { NIC_HEADER, QUERY_HEADER, REPORT_HEADER } from '../../records/gateway-protocol.ts';
import type { Gateways } from '../../records/gateways.ts';
import type { Recorder } from '../../request-log/recorder.ts';
import type { GatewayContacts } from '../status/gateway-contacts.ts';
import { MAX_REPORT_BYTES, readReport } from '../status/gateway-report.ts';
import type { Inventories } from '../status/inventories.ts';
import { ConfirmingWriter, confirmationOf } from './confirming-writer.ts';
import type { GatewayHeartbeats } from './gateway-heartbeats.ts';

/** The name in metrics of a gateway's probes, and of its requests that are for no guest. */
const GATEWAY_ROUTE = 'gateway';

const UNKNOWN_QUERY = badRequest(
  'X-Metad-Gateway-Query: expected "status" or "assignment", or "heartbeats", "vms" or "inventory" in a POST',
);

interface RequestParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly metadata: MetadataApi;
  readonly gateways: Gateways;
  readonly callers: Callers;
  readonly freshness: Freshness;
  readonly observer: Observer;
  readonly recorder: Recorder;
  readonly gatewayContacts: GatewayContacts;
  readonly transfers: Transfers;
  readonly inventories: Inventories;
  readonly heartbeats: GatewayHeartbeats;
}

/**
 * Stands between the connections of gateways and the metadata API. It responds to a gateway's probes, takes its reports of
 * VMs, and refuses what its key does not allow. All other requests go to the metadata API. Their responses confirm the
 * guest's NIC: they repeat `NIC_HEADER`, without which the gateway relays no response.
 */
export class GatewayRequests {
  readonly #parts: RequestParts;
  readonly #withdrawable = new Set<ConfirmingWriter>();

  constructor(parts: RequestParts) {
    this.#parts = parts;
    const endWithdrawn = (): void => {
      for (const writer of this.#withdrawable) writer.endIfWithdrawn();
    };
    parts.feed.listen(endWithdrawn, ['settings']);
  }

  /** Handles one request of a connection that has proved the key `fingerprint`. Never throws. */
  handle(request: ApiRequest, writer: ResponseWriter, fingerprint: string): void {
    const { metadata, callers, gatewayContacts } = this.#parts;
    try {
      const caller = request.header(QUERY_HEADER) === undefined ? callers.identify(request) : null;
      if (caller?.client) {
        gatewayContacts.noteRequest(caller.gateway ?? '', addressOf(request), caller.client);
        const confirming = new ConfirmingWriter(this.#parts.gateways, writer, request, caller);
        metadata.handle(request, confirming);
        if (confirming.isWithdrawable) {
          this.#withdrawable.add(confirming);
          request.onDone(() => this.#withdrawable.delete(confirming));
        }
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
    if (key !== null) this.#parts.gatewayContacts.noteRefusal(key, addressOf(peer));
  }

  #fail(request: ApiRequest, writer: ResponseWriter, error: unknown): void {
    const exchange = this.#parts.observer.begin('metadata', request.method);
    exchange.fail(error);
    exchange.end(GATEWAY_ROUTE, STATUS_OF.internal);
    writer.answer(CONNECTION_RESET, exchange.requestId);
  }

  /** Handles a request that is for no guest: a probe, a report, one for heartbeats, or one that is refused. */
  async #answerGateway(request: ApiRequest, writer: ResponseWriter, fingerprint: string): Promise<void> {
    const { observer, freshness, recorder, gateways, heartbeats } = this.#parts;
    const exchange = observer.begin('metadata', request.method);
    const posted = request.method === 'POST' ? request.header(QUERY_HEADER) : undefined;
    const isServing = freshness.findProblem() === null;
    if (posted === 'heartbeats' && isServing && gateways.check(fingerprint).type === 'ok') {
      const sink = writer.open(['Content-Type', 'application/x-ndjson'], exchange.requestId);
      heartbeats.open(request, { sink, fingerprint, address: addressOf(request) });
      exchange.end(GATEWAY_ROUTE, 200);
      return;
    }
    const respond = () =>
      posted === 'vms' || posted === 'inventory'
        ? this.#takeReport(request, fingerprint)
        : this.#status(request, fingerprint);
    // A node that can't serve may not know the key either. The gateway must try another node.
    const status = isServing ? await respond() : ok(CONNECTION_RESET);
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
    const { heartbeats, gateways, gatewayContacts, inventories, callers } = this.#parts;
    const key = gateways.check(fingerprint);
    if (key.type === 'problem') return key;
    const query = request.header(QUERY_HEADER);
    if (query === 'assignment') return this.#assignment(key.value.name);
    const isForNic = query === undefined || request.header(NIC_HEADER) !== undefined;
    const nic = isForNic ? gateways.findNic(request, fingerprint) : null;
    if (nic?.type === 'problem') return nic;
    if (query !== 'status') return refuse(UNKNOWN_QUERY);
    const { name, networks, revision: assignment } = key.value;
    const caller = nic && callers.identify(request);
    const holder = !caller?.client || caller.refusal ? null : gateways.holders.get(caller.client);
    const wantsVms = gatewayContacts.noteProbe(key.value, addressOf(request), request.header(REPORT_HEADER));
    const { condition } = heartbeats;
    const about = caller ? { current: condition.current, host: holder?.host ?? null } : condition;
    const wantsInventory = inventories.wantedFrom(name, addressOf(request));
    const answer = jsonAnswer({
      name,
      networks,
      assignment,
      ...about,
      ...(wantsVms && { wantsVms }),
      wantsInventory,
    });
    return ok(caller === null ? answer : withFields(answer, confirmationOf(request, holder)));
  }

  /** The response includes bridges that the key does not allow, so that it is the same for all keys of a gateway. */
  #assignment(gateway: string): Checked<Answer> {
    const { replica, feed, gateways, heartbeats } = this.#parts;
    const status = replica.status();
    if (status.trusted === undefined || isInvited(status) || !heartbeats.condition.current)
      return refuse(
        unavailable(
          'this node cannot provide gateway assignments, because it is not up to date or is not a fully trusted member; try another node',
        ),
      );
    const assignments = feed.read((view) => gateways.assignments(view));
    const { prefer, replaces } = assignments.assignees.get(gateway) ?? UNASSIGNED;
    const revision = assignments.revisionOf(gateway);
    const { cluster } = status.trusted;
    return ok(jsonAnswer({ cluster, revision, networks: assignments.networksOf(gateway), prefer, replaces }));
  }

  async #takeReport(request: ApiRequest, fingerprint: string): Promise<Checked<Answer>> {
    const { gateways, transfers, gatewayContacts, inventories } = this.#parts;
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
    gatewayContacts.noteReport(key.value, address, report.value);
    return ok(jsonAnswer({}));
  }
}

/** All nodes must write an address in the same form, whether they listen on IPv4 or on IPv6. */
function addressOf({ peerAddress = '' }: Pick<ApiRequest, 'peerAddress'>): string {
  return canonicalAddress(peerAddress) ?? peerAddress;
}

function jsonAnswer(document: object): Answer {
  return answerOf({ form: { format: 'json', pretty: false }, body: JSON.stringify(document), version: null });
}
