import { type GuestFleet, publish } from '../../harness/guest-fleet.ts';
import { median, until } from '../cells.mjs';
import { metricsOf } from '../cluster.mjs';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import { timeOf } from '../suites/operator.ts';
import { LIMIT_MS, type Node, type Site, untilCalm } from './gateway-site.ts';

/** By the names of the rows. */
export type Figures = Map<string, number>;

/** Prints a column for each name. */
export function printFigures(title: string, columns: ReadonlyMap<string, Figures>): void {
  const all = [...columns.values()];
  const cell = (value?: number): string =>
    value === undefined ? '' : digits(value, Number.isInteger(value) ? 0 : value < 1 ? 3 : 2);
  printTable(
    [title, ...columns.keys()],
    [...new Set(all.toReversed().flatMap((figures) => [...figures.keys()]))].map((row) => [
      row,
      ...all.map((figures) => cell(figures.get(row))),
    ]),
  );
}

let writes = 0;

/** Wakes guests that wait for a change, and makes their nodes fail. Each fault adds its rows to `figures`. */
export class WaitingFleet {
  readonly figures: Figures = new Map();
  readonly #site: Site;
  readonly #fleet: GuestFleet;
  readonly #guests: number;

  constructor(site: Site, fleet: GuestFleet, guests: number) {
    this.#site = site;
    this.#fleet = fleet;
    this.#guests = guests;
  }

  /** Returns the medians of the time until all have a write, and of the nodes' CPU time for one guest, with its next poll. */
  async measureWakes(passes: number): Promise<{ readonly seconds: number; readonly cpuMs: number }> {
    const [times, cpu]: [number[], number[]] = [[], []];
    const wake = async (): Promise<void> => {
      times.push(await timeOf(() => this.#wake()));
      await this.untilWaiting();
    };
    await this.untilWaiting();
    for (let pass = 0; pass < passes; pass += 1) cpu.push(await this.#site.cpuOf(wake));
    return { seconds: median(times) / 1000, cpuMs: median(cpu) / this.#guests };
  }

  async crash(role: 'a follower' | 'the leader'): Promise<void> {
    const leader = await this.#site.leader();
    const lost = role === 'the leader' ? leader : this.#otherThan(leader);
    await this.#fault(`crash of ${role}`, () => end(lost.child, 'SIGKILL').then(() => this.#wake(lost)));
    await this.#site.start(lost);
  }

  async hangLeader(): Promise<void> {
    const hung = await this.#site.leader();
    await this.#fault('hang of the leader', () => {
      hung.child.kill('SIGSTOP');
      return this.#wake(hung);
    });
    hung.child.kill('SIGCONT');
  }

  restartInTurns(): Promise<void> {
    return this.#fault('rolling restart', async () => {
      for (const node of this.#site.nodes) {
        await end(node.child, 'SIGTERM');
        await this.#site.start(node);
      }
      await this.#wake();
    });
  }

  restartAll(): Promise<void> {
    return this.#fault('restart of all', () => this.#site.restart().then(() => this.untilWaiting()));
  }

  untilWaiting(): Promise<void> {
    // A flooded node may reset the connection.
    const waiting = async (node: Node) =>
      Number(/^metad_waiters (\d+)/m.exec(await metricsOf(node).catch(() => ''))?.[1]);
    const areAll = async () =>
      (await Promise.all(this.#site.nodes.map(waiting))).reduce((a, b) => a + b) >= this.#guests;
    return until(areAll, { what: 'all long polls', everyMs: 250, limitMs: LIMIT_MS });
  }

  /** Begins with the guests spread evenly, as far as they do that by themselves. */
  async #fault(name: string, action: () => Promise<unknown>): Promise<void> {
    await untilCalm(this.#fleet);
    // Guests of the plain port stay where a failure has sent them, so those would all meet at one node.
    await this.#fleet.spread();
    await this.measureWakes(1);
    const before = await this.#fleet.report();
    this.figures.set(`${name}, s`, (await timeOf(action)) / 1000);
    const after = await this.#fleet.report();
    this.figures.set(`${name}, errors`, after.errors - before.errors);
    if (after.handshakes > 0) this.figures.set(`${name}, handshakes`, after.handshakes - before.handshakes);
  }

  /** Writes at a living node, and resolves when all guests have the value. */
  async #wake(lost?: Node): Promise<void> {
    const value = `release ${++writes}`;
    const { manage } = this.#otherThan(lost);
    const write = () =>
      publish(manage, value).then(
        () => true,
        () => false,
      );
    await until(write, { what: 'a write', limitMs: LIMIT_MS });
    await this.#fleet.until(value);
  }

  #otherThan(node?: Node): Node {
    const [first, second] = this.#site.nodes;
    return first === node ? second : first;
  }
}
