import { addressOf, nameOf, SHARED_PATH } from '../../../examples/learner-capacity/fleet.ts';

/** What each host asks. */
export type Question =
  /** Through a proxy. By default its connections stay open. */
  | {
      readonly type: 'read';
      readonly path: string;
      readonly accept: string;
      readonly connection?: 'kept' | 'new';
    }
  /** From its own address, each path on a new connection. */
  | { readonly type: 'crawl'; readonly paths: readonly string[] }
  /** Its own and the shared values, in one transaction of etcd. */
  | { readonly type: 'ranges' };

/** A loopback address, so that a host can really send from it. */
export function sourceOf(n: number): string {
  return addressOf(n).replace(/^10\.(\d+)/, (_, high) => `127.${Number(high) + 1}`);
}

export function requestsOf(question: Question, n: number): string[] {
  switch (question.type) {
    case 'read':
      return [get(question.path, `Accept: ${question.accept}\r\nX-Forwarded-For: ${addressOf(n)}`)];
    case 'crawl':
      return question.paths.map((path) => get(path, 'Accept: */*'));
    case 'ranges': {
      const body = JSON.stringify(rangesOf(n));
      return [`POST /v3/kv/txn HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`];
    }
  }
}

function get(path: string, headers: string): string {
  return `GET ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n\r\n`;
}

function rangesOf(n: number): object {
  return {
    success: [`/nodes/${nameOf(n)}`, SHARED_PATH].map((path) => ({
      request_range: { key: btoa(`${path}/`), range_end: btoa(`${path}0`), serializable: true },
    })),
  };
}
