import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { REQUEST_ID_HEADER } from '../http/headers.ts';

/**
 * Makes a response send its header names in their usual case. A Web Response has them in lower case, but scripts search
 * the output of curl for `X-Metad-Version`.
 */
export function spellHeaders(outgoing: ServerResponse): void {
  const writeHead = outgoing.writeHead.bind(outgoing);
  Object.assign(outgoing, {
    writeHead(status: number, headers: OutgoingHttpHeaders = {}) {
      const spelled: OutgoingHttpHeaders = {};
      for (const name in headers) spelled[spellingOf(name)] = headers[name];
      return writeHead(status, spelled);
    },
  });
}

const USUAL_NAMES = [
  'Content-Type',
  'Content-Length',
  'X-Metad-Version',
  REQUEST_ID_HEADER,
  'ETag',
  'WWW-Authenticate',
];
const SPELLINGS = new Map(USUAL_NAMES.map((name) => [name.toLowerCase(), name]));

export function spellingOf(name: string): string {
  return SPELLINGS.get(name) ?? name.replace(/\b[a-z]/g, (letter) => letter.toUpperCase());
}
