import type { Random } from '@metad/raft-core/simulation';
import type { PortName } from './known-requests.ts';

/**
 * Returns invalid data for which several answers are correct, including a closed connection. Its writes can
 * only change paths below `/noise`, and the host and the ranges of the network `noise`.
 */
export function invalidRequest(port: PortName, random: Random): string {
  const make = random.pick(KINDS) ?? noise;
  return make(random, random.pick(REQUESTS[port]) ?? '');
}

type Kind = (random: Random, request: string) => string;

const WRITE = '{"Put":{"key":"noise/k","value":"n"}}';

/** Valid requests, which are then damaged. */
const REQUESTS: Readonly<Record<PortName, readonly string[]>> = {
  metadata: [
    'GET /kept HTTP/1.1\r\nHost: a\r\n\r\n',
    'GET /kept?wait=true&timeout=1 HTTP/1.1\r\nHost: a\r\nX-Metad-Version: 1\r\n\r\n',
    'GET /tree HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\nLast-Event-ID: 1\r\n\r\n',
  ],
  manage: [
    'GET /v1/data/tree HTTP/1.1\r\nHost: localhost\r\nIf-None-Match: "1.text"\r\n\r\n',
    'PUT /v1/data/noise/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\n"n"',
    'PUT /v1/data/noise/k HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n3\r\n"n"\r\n0\r\n\r\n',
    'PUT /v1/hosts/noise HTTP/1.1\r\nHost: localhost\r\nContent-Length: 27\r\n\r\n{"addresses":["::9@noise"]}',
    'PUT /v1/ranges/fd00::/8@noise HTTP/1.1\r\nHost: localhost\r\nContent-Length: 14\r\n\r\n{"mapping":{}}',
  ],
  cluster: [
    'POST /read HTTP/1.1\r\nHost: localhost\r\nContent-Length: 6\r\n\r\n"kept"',
    `POST /write HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${WRITE.length}\r\n\r\n${WRITE}`,
    'GET /read-all HTTP/1.1\r\nHost: localhost\r\n\r\n',
  ],
};

const LENGTHS = [
  '0',
  '1',
  '2',
  '7',
  '99',
  '-1',
  '+3',
  '0x3',
  '3, 3',
  '1e1',
  '',
  '99999999999999999999999',
  '8388609',
];
const CHUNKS = [
  'zz\r\nno\r\n',
  '-1\r\n\r\n',
  '5\r\nabc\r\n0\r\n\r\n',
  'ffffffffffffffffff\r\nx',
  '3\r\n"n"0\r\n\r\n',
  '1;\r\nx\r\n0\r\nBad Trailer\r\n\r\n',
  '7fffffff\r\n',
  `1;${'e'.repeat(20_000)}\r\nx\r\n0\r\n\r\n`,
];
const TARGETS = [
  '*',
  '//',
  '/\\',
  'http://',
  'http:///?',
  '?',
  '/%',
  '/\x80\xff',
  '/a b',
  'a:443',
  `/${'n'.repeat(20_000)}`,
  '/../../..',
];
const METHODS = ['FOO', 'get', 'CONNECT', 'TRACE', 'PRI', 'GET\t', '', 'QUERY', 'M-SEARCH'];
const VERSIONS = ['HTTP/0.9', 'HTTP/1.0', 'HTTP/1.2', 'HTTP/2.0', 'HTTP/1.1 ', 'HTTP/1', 'RTSP/1.0', ''];
const UPGRADES = ['h2c', 'websocket', 'metad-peer/2', 'metad-peer/99999', 'TLS/1.0, HTTP/1.1', ''];
const HEADERS = [
  'no colon',
  ': none',
  'A : b',
  'A: b\r\n c',
  'A: \0',
  'Host: b',
  'A:\nB: c',
  'Connection: close, upgrade',
  'Connection: keep-alive\r\nKeep-Alive: timeout=0',
];
const FOREIGN = [
  'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0',
  '\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03',
  '\x05\x01\0',
  'SSH-2.0-x\r\n',
  '\r\n\r\n\r\n',
  'GET /\r\n',
];

const withHeader = (request: string, header: string): string =>
  request.replace('\r\n', () => `\r\n${header}\r\n`);

const noise: Kind = (random) => bytes(random, 1 + random.below(300));

const KINDS: readonly Kind[] = [
  noise,
  (random) => random.pick(FOREIGN) ?? '',
  // A request without a Host header, followed by another. It once crashed a node.
  (random, request) =>
    `GET / HTTP/1.1\r\n\r\n${withLength(request, '1')}${request}${bytes(random, 3)}\r\n\r\n`,
  (_, request) => request.replace(/Host: \w+\r\n/, ''),
  // A request that ends early, possibly within a line or a body.
  (random, request) => request.slice(0, random.below(request.length)),
  (random, request) => `${request}${request}${request.slice(0, random.below(request.length))}`,
  // Wrong, repeated and contradictory lengths. The remaining bytes are read as the next request.
  (random, request) => withLength(request, random.pick(LENGTHS) ?? '') + request,
  (random, request) => withHeader(request, `Content-Length: ${random.pick(LENGTHS)}`),
  (_, request) => withHeader(request, 'Transfer-Encoding: chunked'),
  (_, request) => withHeader(request, 'Transfer-Encoding: gzip, chunked, identity'),
  (random, request) => {
    const head = withHeader(request.replace(/Content-Length.*\r\n/, ''), 'Transfer-Encoding: chunked');
    return `${head.slice(0, head.indexOf('\r\n\r\n') + 4)}${random.pick(CHUNKS)}${request}`;
  },
  // The client announces a body and waits for permission. The body may never come, or come at once.
  (random, request) => withHeader(request, `Expect: 100-continue${random.chance(0.3) ? ', 200-ok' : ''}`),
  (random, request) =>
    withHeader(withLength(request, '70'), `Expect: ${random.pick(['100-continue', '', '100'])}`),
  (random, request) => request.replace(/ \S+ /, ` ${random.pick(TARGETS)} `),
  (random, request) => request.replace(/^\S+/, () => random.pick(METHODS) ?? ''),
  (random, request) => request.replace('HTTP/1.1', () => random.pick(VERSIONS) ?? '') + request,
  (random, request) => withHeader(request, random.pick(HEADERS) ?? ''),
  (random, request) =>
    withHeader(request, Array.from({ length: random.below(3000) }, (_, i) => `H${i}: x`).join('\r\n')),
  (random, request) =>
    withHeader(request, `Connection: Upgrade\r\nUpgrade: ${random.pick(UPGRADES)}`) +
    bytes(random, random.below(100)),
  // A request with a few changed bytes.
  (random, request) => {
    const at = random.below(request.length);
    return request.slice(0, at) + bytes(random, 1 + random.below(3)) + request.slice(at + random.below(4));
  },
];

function withLength(request: string, length: string): string {
  const header = `Content-Length: ${length}`;
  return /Content-Length/.test(request)
    ? request.replace(/Content-Length.*(?=\r\n)/, header)
    : withHeader(request, header);
}

function bytes(random: Random, count: number): string {
  return Array.from({ length: count }, () => String.fromCharCode(random.below(256))).join('');
}
