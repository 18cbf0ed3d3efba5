import { once } from 'node:events';
import http from 'node:http';

export const PREFIX = '/ops/metad';

/** Stands for a reverse proxy with a path, and for an SSH tunnel: the browser knows one address, which is not a node's own. */
export class PathProxy {
  /** The manage port that gets the requests. */
  target = 0;
  /** `cut`: no request arrives. `mute`: writes arrive, but their answers are lost. */
  fault: 'cut' | 'mute' | null = null;
  /** Runs once, between the arrival of the next write and its delivery. */
  beforeWrite: (() => Promise<unknown>) | null = null;
  readonly #server = http.createServer((request, response) => void this.#pass(request, response));

  async listen(port: number): Promise<void> {
    await once(this.#server.listen(port, '127.0.0.1'), 'listening');
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  async #pass(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const { url = '', method, headers } = request;
    if (this.fault === 'cut' || !url.startsWith(`${PREFIX}/`)) return void response.destroy();
    const isWrite = method !== 'GET' && !url.includes('-preview');
    if (isWrite) {
      const hook = this.beforeWrite;
      this.beforeWrite = null;
      await hook?.();
    }
    const options = { host: '127.0.0.1', port: this.target, path: url.slice(PREFIX.length), method, headers };
    const passed = http.request(options, (answer) => {
      answer.on('error', () => response.destroy());
      if (isWrite && this.fault === 'mute') response.destroy();
      else answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    passed.on('error', () => response.destroy());
    response.on('close', () => response.writableFinished || passed.destroy());
    request.pipe(passed);
  }
}
