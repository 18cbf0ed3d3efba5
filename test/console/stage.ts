import type { MetadManageClient } from '@metad/metad-api/client';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest';
import { type Cluster, useCluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { launchChromium } from './chromium.ts';
import { PathProxy, PREFIX } from './proxy.ts';
import { removeEverything, writeShop } from './shop.ts';
import { Tab } from './tab.ts';

export const TOKEN = '0f8fad5bd9cb469fa16570867728950e';
export const CLUSTER_TOKEN = `${TOKEN}1`;
const FLAGS = ['--manage_token', TOKEN, '--cluster_token', CLUSTER_TOKEN];
const VOTERS = [1, 2, 3];

/**
 * Three nodes and a browser, which reaches a single node below the path of a proxy. Each flow begins with all nodes running, a
 * new copy of the shop and nothing else, and a new session. Only the history and the request logs remember earlier flows, so a
 * flow looks there only for its own versions and addresses.
 */
export function useStage(): Stage {
  const stage = new Stage(useCluster());
  beforeAll(() => stage.start());
  beforeEach(() => stage.beginFlow());
  afterEach(() => stage.endFlow());
  afterAll(() => stage.stop());
  return stage;
}

export class Stage {
  readonly cluster: Cluster;
  readonly proxy = new PathProxy();
  client!: MetadManageClient;
  /** It is signed in with the manage token. */
  tab!: Tab;
  #browser: Browser | undefined;
  #base = '';
  readonly #otherTabs: Tab[] = [];

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  async start(): Promise<void> {
    const { cluster, proxy } = this;
    const [port = 0] = await cluster.ports(1);
    this.#base = `http://127.0.0.1:${port}${PREFIX}`;
    [this.#browser] = await Promise.all([
      launchChromium(),
      cluster.form(VOTERS.length, ...FLAGS),
      proxy.listen(port),
    ]);
    this.tab = await Tab.open(this.#browser, this.#base);
    this.client = cluster.client(VOTERS, { token: TOKEN, author: 'deploy' });
    // A new cluster gets its feature level a moment after its first leader.
    await waitUntil(async () => {
      const { feature_level, max_feature_level } = await this.client.cluster.status();
      return feature_level === max_feature_level;
    }, 'the feature level');
  }

  async stop(): Promise<void> {
    await this.#browser?.close();
    this.proxy.close();
  }

  async beginFlow(): Promise<void> {
    Object.assign(this.proxy, { target: this.cluster.node(1).ports.manage, fault: null, beforeWrite: null });
    await this.#restartNodes();
    await Promise.all([this.tab.restart(TOKEN), this.#restoreShop()]);
  }

  async #restoreShop(): Promise<void> {
    await removeEverything(this.client);
    await writeShop(this.client);
    await this.catchUp();
  }

  async #restartNodes(): Promise<void> {
    const stopped = VOTERS.filter((id) => !this.cluster.runningIds.includes(id));
    await Promise.all(stopped.map((id) => this.cluster.start(id, ...FLAGS)));
  }

  async endFlow(): Promise<void> {
    const others = this.#otherTabs.splice(0);
    const incidents = [this.tab, ...others].flatMap((tab) => tab.incidents.splice(0));
    const urls = [this.tab, ...others].flatMap((tab) => tab.urls.splice(0));
    await Promise.all(others.map(({ page }) => page.close()));
    expect(incidents).toEqual([]);
    expect(urls.filter((url) => url.includes(TOKEN) || url.includes('metad_'))).toEqual([]);
  }

  /** It shares no storage with other tabs, and closes after the flow. */
  async openTab(base = this.#base): Promise<Tab> {
    if (this.#browser === undefined) throw new Error('the browser has not started');
    const tab = await Tab.open(this.#browser, base);
    this.#otherTabs.push(tab);
    return tab;
  }

  /** Opens a page with a new token instead of the manage token. */
  async signInAs(name: string, scopes: object, fragment: string): Promise<Tab> {
    const { tab } = this;
    await tab.button('Sign out').click();
    await tab.go(fragment);
    await tab.signIn(await this.makeToken(name, scopes));
    return tab;
  }

  /** Returns a new token when every node knows it. */
  async makeToken(name: string, scopes: object): Promise<string> {
    const { token = '' } = await this.client.credentials.make(name, { scopes });
    await this.catchUp();
    return token;
  }

  /** Null if the path is missing. */
  async valueAt(path: string): Promise<unknown> {
    const state = await this.client.data.get(path);
    return state.found ? state.value : null;
  }

  /** The console's reads are local. A node answers a linearizable read only when it has applied all earlier writes. */
  async catchUp(): Promise<void> {
    await Promise.all(VOTERS.map((id) => this.cluster.client([id], { token: TOKEN }).credentials.list()));
  }
}
