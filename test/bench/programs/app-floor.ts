// The least that the long polls of an application cluster need: `hosts` is rendered once per change, and each member
// gets those bytes and a few of its own. It sends only JSON, and ignores rules and all layers but the first. Prints its port.

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

interface Tree {
  [name: string]: Tree | string;
}

const root: Tree = {};
const waiting = new Map<IncomingMessage, ServerResponse>();
const rendered = new Map<string, Buffer>();
let version = 1;

function merge(into: Tree, from: Tree): void {
  for (const [name, value] of Object.entries(from)) {
    const existing = into[name];
    if (typeof existing === 'object' && typeof value === 'object') merge(existing, value);
    else into[name] = value;
  }
}

function find(path: string): Tree | undefined {
  return path.split('/').reduce((tree: Tree | undefined, name) => tree?.[name] as Tree | undefined, root);
}

function renderOnce(start: string, path: string): Buffer {
  const bytes = rendered.get(start) ?? Buffer.from(start + JSON.stringify(find(path) ?? {}));
  rendered.set(start, bytes);
  return bytes;
}

function respond(request: IncomingMessage, response: ServerResponse): void {
  const { hosts, ...targets } = find(`mapping/${request.headers['x-forwarded-for']}`) ?? {};
  const own = Object.entries(targets).map(
    ([key, path]) => `,"${key}":${JSON.stringify(find(`data${path}`))}`,
  );
  const hostsPath = `data${Array.isArray(hosts) ? hosts[0] : hosts}`;
  const isRoot = request.url?.startsWith('/?');
  const shared = isRoot
    ? [renderOnce('{"clusters":', 'data/clusters'), renderOnce(',"self":{"hosts":', hostsPath)]
    : [renderOnce('{"hosts":', hostsPath)];
  const end = own.join('') + (isRoot ? '}}' : '}');
  const length = shared.reduce((sum, bytes) => sum + bytes.length, end.length);
  response.writeHead(200, {
    'Content-Type': 'application/json',
    'Content-Length': length,
    'X-Metad-Version': version,
  });
  response.cork();
  for (const bytes of shared) response.write(bytes);
  response.end(end);
}

async function write(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const names = (request.url ?? '').split('/').slice(2);
  merge(
    root,
    names.reduceRight((inner, name) => ({ [name]: inner }), (await json(request)) as Tree),
  );
  version += 1;
  rendered.clear();
  response.end();
  for (const [poll, pollResponse] of waiting) respond(poll, pollResponse);
  waiting.clear();
}

const server = createServer((request, response) => {
  if (request.method === 'PUT') void write(request, response);
  else if (request.url?.endsWith(`prev_version=${version}`)) waiting.set(request, response);
  else respond(request, response);
});
server.listen(0, '127.0.0.1', () => console.log((server.address() as AddressInfo).port));
