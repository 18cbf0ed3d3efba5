import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import {
  addressOf,
  batchesOf,
  hostOf,
  nameOf,
  SHARED_PATH,
  send,
} from '../../examples/learner-capacity/fleet.ts';
import { buildPreviousProgram, buildProgram } from './agent.ts';

// Many guests behind real relays, in one process: integrations/gateway/testfleet.

const PACKAGE = './gateway/testfleet';

export const buildFleet = (): Promise<string> => buildProgram('testfleet', PACKAGE);

/** Like `buildFleet`, with the relay of the previous release. */
export const buildPreviousFleet = (): Promise<string> => buildPreviousProgram('testfleet', PACKAGE);

export const macOf = (n: number): string =>
  `52:54:00${n.toString(16).padStart(6, '0').replace(/../g, ':$&')}`;

const urlOf = (port: number): string => `http://127.0.0.1:${port}`;

/** Sets the value that all guests wait for. */
export function publish(managePort: number, release: string): Promise<void> {
  return send('PUT', `${urlOf(managePort)}/v1/data${SHARED_PATH}`, { release });
}

/** Gives each host an address, and a NIC in the network `lan`. */
export async function registerGuests(managePort: number, count: number): Promise<void> {
  await publish(managePort, 'first');
  const cloudInit = { 'user-data': '#cloud-config\npackage_update: true\n' };
  for (const numbers of batchesOf({ from: 0, count }, 250)) {
    const puts = numbers.map((n) => ({
      put: `/v1/hosts/${nameOf(n)}`,
      value: { ...hostOf(n), macs: [`${macOf(n)}@lan`], cloudInit },
    }));
    await send('POST', `${urlOf(managePort)}/v1/batch`, { do: puts });
  }
}

/** Adds the gateways `hv0` and so on, and returns their private keys. */
export async function addGateways(managePort: number, count: number, networks = ['lan']): Promise<string[]> {
  const keys: string[] = [];
  for (let i = 0; i < count; i += 1) {
    const { publicKey, privateKey } = generateKeyPairSync('ed25519', {
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    await send('PUT', `${urlOf(managePort)}/v1/gateways/hv${i}`, { networks, publicKey });
    keys.push(privateKey);
  }
  return keys;
}

/** What a hypervisor knows about a guest. */
export interface FleetVm {
  readonly name?: string;
  /** In lower case. */
  readonly uuid?: string;
  readonly tags?: readonly string[];
}

/** Without a response, `status` is 0 and `body` has the error. */
export interface GuestAnswer {
  readonly status: number;
  readonly body: string;
}

export interface FleetOptions {
  readonly nodes: readonly { readonly manage: number; readonly metadata: number }[];
  /** Without any, the guests use the metadata ports. */
  readonly keys: readonly string[];
  /** PEM. */
  readonly ca: string;
  /** Guest `n` has the NIC `macOf(n)` in `lan`, at the gateway of `keys[n % keys.length]`. */
  readonly guests: number;
  /** Describes the VM of guest `n`. */
  readonly vmOf?: (n: number) => FleetVm;
  /** Further members of the relays' `Config`, such as `HasFixedNodes`. */
  readonly relay?: object;
}

export interface FleetReport {
  /** The failed requests of all guests so far. */
  readonly errors: number;
  readonly lastError: string | null;
  /** Of all gateways so far. */
  readonly handshakes: number;
  /** How many pairs of a gateway and a node are in each state, such as `current`. */
  readonly states: Readonly<Record<string, number>>;
}

export class GuestFleet implements Disposable {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string>;

  constructor(program: string, { nodes, keys, ca, guests, vmOf, relay }: FleetOptions) {
    this.#child = spawn(program, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    this.#send({
      nodes: nodes.map(({ manage }) => `https://127.0.0.1:${manage}`),
      metadataPorts: nodes.map(({ metadata }) => `127.0.0.1:${metadata}`),
      guests: Array.from({ length: guests }, (_, n) => ({
        mac: macOf(n),
        address: addressOf(n),
        ...vmOf?.(n),
      })),
      keys,
      ca,
      relay,
    });
  }

  report(): Promise<FleetReport> {
    return this.#ask({ do: 'report' });
  }

  /** From now on, each guest follows the value of `publish` with long polls. */
  wait(): Promise<FleetReport> {
    return this.#ask({ do: 'wait' });
  }

  /** Like `wait`, with the client of metad-agent. Only behind gateways. A failure counts even if the client recovers. */
  runAgents(): Promise<FleetReport> {
    return this.#ask({ do: 'runAgents' });
  }

  /** All guests read `/self` again and again for so long. */
  read(ms: number): Promise<FleetReport & { readonly reads: number }> {
    return this.#ask({ do: 'read', count: Math.ceil(ms) });
  }

  /** Resolves when all guests have the value. */
  until(value: string): Promise<FleetReport> {
    return this.#ask({ do: 'until', value });
  }

  /** Resolves when each guest has read its boot files. Call it before `wait`. */
  boot(): Promise<FleetReport> {
    return this.#ask({ do: 'boot' });
  }

  /**
   * All guests start at once. Each reads the paths in order, on a new connection each, and never retries. Returns the answers
   * by guest, then by path. Call it before `wait`.
   */
  async bootOnce(paths: readonly string[]): Promise<GuestAnswer[][]> {
    return (await this.#ask<{ answers: GuestAnswer[][] }>({ do: 'bootOnce', paths })).answers;
  }

  /** Sends each guest of the metadata ports back to its first node, with its next request. */
  spread(): Promise<FleetReport> {
    return this.#ask({ do: 'spread' });
  }

  /** Returns the metrics of the first gateway. */
  async metrics(): Promise<string> {
    return (await this.#ask<{ text: string }>({ do: 'metrics' })).text;
  }

  /** Gives each gateway so many VMs to report. */
  runVms(count: number): Promise<FleetReport> {
    return this.#ask({ do: 'runVms', count });
  }

  /** Returns a TCP port at which the first gateway serves this NIC. */
  async listen(mac: string, network = 'lan'): Promise<number> {
    return (await this.#ask<{ port: number }>({ do: 'listen', mac, network })).port;
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }

  #send(document: object): void {
    this.#child.stdin.write(`${JSON.stringify(document)}\n`);
  }

  async #ask<Answer = FleetReport>(command: object): Promise<Answer> {
    this.#send(command);
    const { done, value } = await this.#lines.next();
    if (done) throw new Error('the fleet has ended');
    return JSON.parse(value);
  }
}
