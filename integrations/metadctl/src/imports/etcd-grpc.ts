import { connect, type IncomingHttpHeaders } from 'node:http2';
import {
  bytesOf,
  type Downloader,
  SourceRefusal,
  type SourceTlsFlags,
  tlsOptionsOf,
  unexpected,
  withTimeout,
} from './http-client.ts';

// A minimal gRPC client for etcd, used if its JSON gateway refuses the request or is off. etcd takes the common name of
// a client certificate for the user, but only over gRPC: the gateway refuses such a certificate. The import needs only
// two unary calls with a dozen fields, so it does without a gRPC library.

/** A decoded protobuf message: the values by field number. */
type Fields = ReadonlyMap<number, readonly (Buffer | bigint)[]>;

interface Call {
  readonly method: string;
  /** By JSON key in the gateway's request: the field's number and type, as in etcd's rpc.proto. */
  readonly request: Readonly<Record<string, readonly [number, 'base64' | 'utf8' | 'number']>>;
  /** Converts the response into the JSON document that the gateway would return. */
  readonly answer: (fields: Fields) => object;
}

const CALLS: Readonly<Record<string, Call>> = {
  '/v3/auth/authenticate': {
    method: '/etcdserverpb.Auth/Authenticate',
    request: { name: [1, 'utf8'], password: [2, 'utf8'] },
    answer: (fields) => ({ token: fields.get(2)?.[0]?.toString() }),
  },
  '/v3/kv/range': {
    method: '/etcdserverpb.KV/Range',
    request: {
      key: [1, 'base64'],
      range_end: [2, 'base64'],
      limit: [3, 'number'],
      revision: [4, 'number'],
      count_only: [9, 'number'],
    },
    answer: (fields) => ({
      header: { revision: textOf(decode(fields.get(1)?.[0]), 3) },
      kvs: fields
        .get(2)
        ?.map(decode)
        .map((kv) => ({ key: textOf(kv, 1), value: textOf(kv, 5), lease: textOf(kv, 6) })),
      more: fields.has(3),
      count: textOf(fields, 4),
    }),
  },
};

/** The size of the prefix of a gRPC message: a flag for compression, and the length. */
const FRAME_BYTES = 5;
/** The wire types of protobuf that these calls use. */
const [VARINT, BYTES] = [0, 2];

/** Returns a `Downloader` that takes and returns the documents of etcd's JSON gateway, but speaks gRPC to `source`. */
export function grpcDownloaderFor(source: URL, flags: SourceTlsFlags, signal: AbortSignal): Downloader {
  const tls = tlsOptionsOf(source, flags);
  return async (path, { body = {}, headers } = {}) => {
    const call = CALLS[path];
    if (call === undefined) throw new Error(`no gRPC call for ${path}`);
    const message = encode(call.request, body);
    const frame = Buffer.alloc(FRAME_BYTES);
    frame.writeUInt32BE(message.length, 1);
    const url = source.origin + call.method;
    const { bytes, status } = await withTimeout(url, signal, async (signal) => {
      const session = connect(source.origin, tls);
      try {
        const fields = {
          ':method': 'POST',
          ':path': call.method,
          'content-type': 'application/grpc',
          te: 'trailers',
        };
        const stream = session.request({ ...fields, ...headers }, { signal });
        session.on('error', (error) => stream.destroy(error));
        // A refusal has its status in the headers, and a response in the trailers.
        const status: IncomingHttpHeaders = {};
        for (const event of ['response', 'trailers']) stream.on(event, (some) => Object.assign(status, some));
        stream.end(Buffer.concat([frame, message]));
        return { bytes: await bytesOf(stream), status };
      } finally {
        session.destroy();
      }
    });
    const code = Number(status['grpc-status']);
    if (code === 0) return call.answer(decode(bytes.subarray(FRAME_BYTES)));
    if (Number.isNaN(code)) throw unexpected(url, 'gRPC');
    throw new SourceRefusal(url, {
      status: null,
      text: JSON.stringify({ code, message: status['grpc-message'] }),
    });
  };
}

function encode(request: Call['request'], body: object): Buffer {
  const parts = Object.entries(body).flatMap(([name, value]) => {
    const [field = 0, type] = request[name] ?? [];
    if (type === undefined || value === undefined) return [];
    if (type === 'number') return [varint(8 * field + VARINT), varint(value)];
    const bytes = Buffer.from(value, type);
    return [varint(8 * field + BYTES), varint(bytes.length), bytes];
  });
  return Buffer.concat(parts);
}

function varint(value: number | string | boolean): Buffer {
  const bytes: number[] = [];
  let rest = BigInt(value);
  for (; rest > 0x7fn; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Buffer.from([...bytes, Number(rest)]);
}

/** Decodes a protobuf message. Fields with their default value are absent. */
function decode(message: Buffer | bigint | undefined): Fields {
  const bytes = typeof message === 'object' ? message : Buffer.alloc(0);
  const fields = new Map<number, (Buffer | bigint)[]>();
  let at = 0;
  const next = (): bigint => {
    for (let [value, shift] = [0n, 0n]; at < bytes.length && shift < 70n; shift += 7n) {
      const byte = bytes.readUInt8(at++);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw unexpected('etcd', 'a complete gRPC message');
  };
  while (at < bytes.length) {
    const [tag, value] = [Number(next()), next()];
    const end = tag % 8 === BYTES ? at + Number(value) : at;
    if (end > bytes.length || (tag % 8 !== VARINT && tag % 8 !== BYTES))
      throw unexpected('etcd', 'a complete gRPC message');
    fields.getOrInsert(tag >> 3, []).push(tag % 8 === BYTES ? bytes.subarray(at, end) : value);
    at = end;
  }
  return fields;
}

/** Formats a field as the gateway does: bytes as base64, and numbers as text. */
function textOf(fields: Fields, field: number): string | undefined {
  const [value] = fields.get(field) ?? [];
  return typeof value === 'object' ? value.toString('base64') : value?.toString();
}
