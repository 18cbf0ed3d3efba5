import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../../harness/cluster.ts';
import { askToken, decoded } from '../../harness/identity-verifier.ts';
import { untilHighestLevel } from '../feature-level.ts';
import { addressOf, Guests, HOSTS } from '../leaders/guests.ts';
import { Reporters } from '../leaders/reporters.ts';
import { PATIENT } from './strict-load.ts';

/** The learner's name in the test. */
export const LEARNER = 11;
const PAUSE_MS = 25;

/** An invited learner that no fault hits, and its guests. They read, report and ask for tokens, and never retry. */
export class LearnerGuests {
  readonly #voters: Cluster;
  readonly #own: Cluster;
  readonly #reporters: Reporters;
  #asked = 0;

  /** The learner is the only node of `own`, so that the faults and checks of `voters` leave it out. */
  constructor(voters: Cluster, own: Cluster) {
    this.#voters = voters;
    this.#own = own;
    this.#reporters = new Reporters(voters);
  }

  /** The learner is its only node. */
  get cluster(): Cluster {
    return this.#own;
  }

  /** It has run all the time. */
  get log(): string {
    return this.#own.process(LEARNER).log;
  }

  async join(): Promise<void> {
    const voters = this.#voters;
    await untilHighestLevel(voters);
    await new Guests(voters).register(voters.ids);
    const { invitation } = await voters.client([1]).cluster.invite({ reports: true, tokens: true });
    await this.#own.addInvited(LEARNER, invitation, ...PATIENT);
    await this.#own.start(LEARNER);
  }

  /** Sends requests during `story`. Returns the number of those that have succeeded, and the errors of the others. */
  async during(story: () => Promise<void>): Promise<{ served: number; failures: string[] }> {
    const node = this.#own.node(LEARNER);
    await this.#own.ready(LEARNER);
    await this.#reporters.reinstall([node]);
    const result = { served: 0, failures: [] as string[] };
    let isOver = false;
    const report = () => this.#reporters.post(node);
    const clients = [report, report, () => this.#askToken(), () => this.#read()].map(async (request) => {
      for (; !isOver; await sleep(PAUSE_MS)) {
        try {
          await request();
          result.served += 1;
        } catch (error) {
          result.failures.push(String(error));
        }
      }
    });
    try {
      await story();
    } finally {
      isOver = true;
      await Promise.all(clients);
    }
    await this.#reporters.verify();
    return result;
  }

  async #askToken(): Promise<void> {
    this.#asked += 1;
    const host = this.#asked % HOSTS;
    const { status, text } = await askToken(this.#own, LEARNER, addressOf(host));
    if (status !== 200 || decoded(text.split('.')[1]).name !== `host-${host}`)
      throw new Error(`the learner gave host-${host} no identity token: ${status} ${text}`);
  }

  async #read(): Promise<void> {
    const path = '/?consistency=linearizable';
    const { status, text } = await this.#own.metadata(LEARNER, path, addressOf(0));
    if (status !== 200) throw new Error(`the learner failed a linearizable read: ${status} ${text}`);
  }
}
