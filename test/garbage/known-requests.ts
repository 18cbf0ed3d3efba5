/** The names of the ports in `Node.ports`. */
export type PortName = 'metadata' | 'manage' | 'cluster';

export const PORT_NAMES: readonly PortName[] = ['metadata', 'manage', 'cluster'];

/** A request with exactly one correct answer. */
export interface KnownRequest {
  /** The bytes to send, one for each character. */
  readonly text: string;
  readonly status: number;
  /** The expected body. Null if any body is correct. */
  readonly body: string | null;
  readonly isHead: boolean;
}

/** The initial data. None of these requests changes it. */
export const CONTENT = { kept: 'as it is', tree: { leaf: 'value' }, mix: { k: 'v' } };

function ask(
  line: string,
  [status, body]: readonly [status: number, body?: string],
  sent: { readonly headers?: readonly string[]; readonly body?: string } = {},
): KnownRequest {
  const length = sent.body === undefined ? [] : [`Content-Length: ${sent.body.length}`];
  const head = [`${line} HTTP/1.1`, 'Host: localhost', ...length, ...(sent.headers ?? [])];
  const text = `${head.join('\r\n')}\r\n\r\n${sent.body ?? ''}`;
  return { text, status, body: body ?? null, isHead: line.startsWith('HEAD ') };
}

const JSON_TYPE = { headers: ['Accept: application/json'] };
const CHUNKED = { headers: ['Transfer-Encoding: chunked'] };

/** Sends the body in chunks, with extensions and trailers. */
function inChunks(request: KnownRequest, ...chunks: readonly string[]): KnownRequest {
  const body = chunks.map((chunk) => `${chunk.length.toString(16).toUpperCase()};x="y"\r\n${chunk}\r\n`);
  return { ...request, text: `${request.text}${body.join('')}000\r\nX-Trailer: z\r\n\r\n` };
}

/** All of these can be pipelined on one connection. The first request of each port is a plain read. */
export const KNOWN_REQUESTS: Readonly<Record<PortName, readonly [KnownRequest, ...KnownRequest[]]>> = {
  metadata: [
    ask('GET /kept', [200, 'as it is']),
    ask('GET /tree/leaf', [200, '"value"'], JSON_TYPE),
    ask('GET /tree', [200, '{"leaf":"value"}'], JSON_TYPE),
    ask('HEAD /kept', [200]),
    ask('GET /none', [404]),
    ask('GET /%zz', [400]),
    ask('GET /%00', [404]),
    ask('GET /tree/../kept?&&=&%', [200, 'as it is']),
    ask('GET http://elsewhere/kept', [200, 'as it is']),
    ask('GET /kept?wait=true&timeout=never', [400]),
    ask('GET /kept', [200, 'as it is'], { body: 'a body that nobody reads' }),
    inChunks(ask('GET /kept', [200, 'as it is'], CHUNKED), 'more', 'of it'),
    ask('GET /kept', [200, 'as it is'], { headers: ['If-None-Match: ,"",*x', 'Accept: ;q=,,/'] }),
    ask('GET /kept', [417], { headers: ['Expect: a miracle'] }),
    ask('PUT /kept', [405], { body: '"other"' }),
    ask('PROPFIND /', [405]),
    ask('OPTIONS *', [405]),
  ],
  manage: [
    ask('GET /v1/data/kept', [200, 'as it is']),
    ask('GET /v1/data/mix', [200, '{"k":"v"}'], JSON_TYPE),
    ask('HEAD /v1/data/tree', [200]),
    ask('GET /v1/data/none', [404]),
    ask('GET /v1/data/%zz', [400]),
    ask('GET /v1/data/kept?limit=-1', [400]),
    ask('GET /health', [200]),
    ask('GET /', [404]),
    ask('PUT /v1/data/mix/k', [200, 'OK'], { body: '"v"' }),
    ask('PUT /v1/data/mix/k', [200, 'OK'], { body: '"v"', headers: ['Expect: 100-continue'] }),
    inChunks(ask('PUT /v1/data/mix/k', [200, 'OK'], CHUNKED), '"', 'v', '"'),
    // Without a length, malformed data after this request would count as its body.
    ask('DELETE /v1/data/mix/none', [200, 'OK'], { body: '' }),
    ask('PUT /v1/data/mix/k', [400], { body: '"w' }),
    ask('PUT /v1/data/mix/k', [400], { body: '\xff\xfe"' }),
    ask('PUT /v1/data/mix/k', [400]),
    ask('PUT /v1/data/mix/k', [400], { body: '"w"', headers: ['If-Match: W/'] }),
    ask('PUT /v1/data/mix/k', [400], { body: '['.repeat(3000) }),
    ask('POST /v1/rule', [400], { body: '{"10.0.0.1":[{"path":"/","mode":1.5}]}' }),
    ask('GET /v1/hosts/none', [404]),
    ask('GET /v1/hosts?address=%00@', [400]),
    ask('GET /v1/clients?limit=1', [200]),
    ask('GET /v1/reports/%0a', [404]),
    ask('PUT /v1/hosts/none', [400], { body: '{"addresses":["10.0.0.1@@"]}' }),
    ask('PATCH /v1/hosts/none', [400], { body: '{"cloudInit":{"user-data":{"base64":1.0}}}' }),
    ask('PUT /v1/hosts/none/addresses/%0a', [400]),
    ask('GET /v1/ranges?cursor=%ff', [400]),
    ask('PUT /v1/ranges/::/-1', [400], { body: '{"mapping":{}}' }),
    ask('PUT /v1/ranges/10.9.0.0/16', [400], { body: '{"mapping":{"k":[[]]}}' }),
    ask('PUT /v1/networks/none', [400], { body: '{"proxies":["/"]}' }),
    ask('DELETE /v1/mapping?network=', [400]),
    ask('PUT /v1/data', [417], { body: '{}', headers: ['Expect: a miracle'] }),
    ask('MKCOL /v1/data', [405]),
    ask('GET /v1/data', [403], { headers: ['Origin: http://elsewhere'] }),
  ],
  cluster: [
    ask('POST /read', [200, '{"OK":"as it is"}'], { body: '"kept"' }),
    ask('POST /read', [200, '{"OK":"v"}'], { body: '"/mix/k"' }),
    ask('POST /read', [400], { body: '{"key":' }),
    ask('POST /read', [400]),
    ask('GET /health', [200]),
    ask('GET /metrics', [200]),
    ask('GET /none', [404]),
    ask('GET /read', [405]),
    ask('POST /write', [200, '"OK"'], { body: '{"Put":{"key":"mix/k","value":"v"}}' }),
    inChunks(ask('POST /write', [200, '"OK"'], CHUNKED), '{"Put":{"key":', '"mix/k","value":"v"}}'),
    ask('POST /write', [400, '"Err"'], { body: '{"Put":{"key":"mix/k","value":1.10}}' }),
    ask('POST /write', [400, '"Err"'], { body: '{"Put":{"key":"","value":"w"}}' }),
    ask('POST /write', [417], { body: '{}', headers: ['Expect: a miracle'] }),
    ask('POST /add-learner', [400], { body: '[0,"nowhere"]' }),
    ask('POST /change-membership', [400], { body: '[]' }),
    ask('PATCH /write', [405], { body: '{}' }),
  ],
};
