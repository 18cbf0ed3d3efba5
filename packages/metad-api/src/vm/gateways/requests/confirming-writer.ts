import { networkNameOf } from '@metad/kv-store/internal';
import { type Answer, CONNECTION_RESET, reportsFault, withFields } from '../../../core/http/answer.ts';
import type { EventSink, ResponseWriter, Sender } from '../../../core/http/api-request.ts';
import { UNREGISTERED_HEADER } from '../../../core/http/headers.ts';
import { STATUS_OF } from '../../../core/http/problem.ts';
import type { Caller } from '../../../core/view/caller.ts';
import {
  HOST_HEADER,
  MARK_HEADER,
  NIC_HEADER,
  SEGMENT_HEADER,
  SINCE_HEADER,
} from '../../records/gateway-protocol.ts';
import type { Gateways } from '../../records/gateways.ts';
import { type Holder, isOtherVm } from '../../records/tenant-rule.ts';

const OPEN = { status: 200, headers: {} };

/** Returns the header fields that tell a gateway which NIC and host a response is for. */
export function confirmationOf(request: Sender, holder: Holder | null): string[] {
  const nic = request.header(NIC_HEADER) ?? '';
  if (holder === null) return [NIC_HEADER, nic];
  return [NIC_HEADER, nic, HOST_HEADER, encodeURIComponent(holder.host), SINCE_HEADER, String(holder.since)];
}

/**
 * Writes the response to a guest behind a gateway. It confirms the NIC, and sends nothing once the key no longer allows
 * that NIC. It sends no data once the NIC is enrolled for another VM, which can happen while a request is open.
 */
export class ConfirmingWriter implements ResponseWriter {
  readonly #gateways: Gateways;
  readonly #writer: ResponseWriter;
  readonly #request: Sender;
  readonly #client: string;
  readonly #uuid: string | undefined;
  #sink: EventSink | null = null;
  #isAnswered = false;

  constructor(gateways: Gateways, writer: ResponseWriter, request: Sender, { client, uuid }: Caller) {
    this.#gateways = gateways;
    this.#writer = writer;
    this.#request = request;
    this.#client = client ?? '';
    this.#uuid = uuid;
  }

  /** Whether the request is still open, and a change of the assignments could take its network away. */
  get isWithdrawable(): boolean {
    if (this.#isAnswered) return false;
    const key = this.#gateways.check(this.#request.gatewayKey ?? '');
    return key.type === 'ok' && key.value.managedBridges !== undefined;
  }

  /** Resets only this request, because the guests of other networks share its connection. */
  endIfWithdrawn(): void {
    if (this.#isAllowed()) return;
    if (this.#sink === null) this.answer(CONNECTION_RESET, '');
    else this.#sink.destroy();
  }

  answer(answer: Answer, requestId: string): void {
    if (this.#isAnswered) return;
    // A reset and a fault show no data, so they need no check of the key. That check reads the state, which may be
    // unreadable now.
    const fields = reportsFault(answer) ? confirmationOf(this.#request, null) : this.#confirm(answer);
    this.#writer.answer(fields === null ? CONNECTION_RESET : withFields(answer, fields), requestId);
    this.#isAnswered = true;
  }

  open(fields: readonly string[], requestId: string): EventSink {
    const confirmation = this.#confirm(OPEN) ?? confirmationOf(this.#request, null);
    const sink = this.#writer.open([...fields, ...confirmation], requestId);
    this.#sink = sink;
    return {
      write: (chunk) => {
        if (this.#confirm(OPEN) !== null) return sink.write(chunk);
        sink.destroy();
        return false;
      },
      onceWritable: (listener) => sink.onceWritable(listener),
      end: () => sink.end(),
      destroy: () => sink.destroy(),
    };
  }

  #isAllowed(): boolean {
    const key = this.#gateways.check(this.#request.gatewayKey ?? '');
    return (
      key.type === 'ok' && key.value.reads(networkNameOf(this.#client), this.#request.header(SEGMENT_HEADER))
    );
  }

  /** Returns the confirmation, with a new mark if one is due. Returns null if the guest may not get this response now. */
  #confirm({ status, headers }: Pick<Answer, 'status' | 'headers'>): string[] | null {
    if (!this.#isAllowed()) return null;
    const [holder, mark] = [this.#gateways.holders.get(this.#client), this.#request.header(MARK_HEADER)];
    const own = isOtherVm(holder, this.#uuid, mark) ? null : holder;
    if (own !== holder && status < STATUS_OF.badRequest) return null;
    const needsFirstMark = !mark && (status === STATUS_OF.notFound || UNREGISTERED_HEADER in headers);
    const next =
      own?.mark ??
      (needsFirstMark && this.#gateways.markWithoutHost(this.#request, this.#client, this.#uuid));
    const fields = confirmationOf(this.#request, own);
    if (next && next !== mark) fields.push(MARK_HEADER, next);
    return fields;
  }
}
