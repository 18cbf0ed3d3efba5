import { isMacClient, MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { onTestFinished } from 'vitest';
import type { AppliedState, GuestRequests, Reader, Rollout } from '../../src/client/vm/delivery.ts';
import type { Replica } from '../../src/core/replica.ts';
import { DEFAULT_METAD_SETTINGS, type MetadSettings } from '../../src/core/settings.ts';
import { createMetadApps, type MetadApps, type MetadDependencies } from '../../src/metad-apps.ts';
import { askMetadata, JSON_TYPE, type NodeParts, type Sent, settle, TestNode } from './test-node.ts';

/** The first node of a cluster whose members share one state. Each has its own request log. */
export class ObservedNode extends TestNode {
  /** These members are unreachable: they answer no peer query. */
  readonly unreachable = new Set<number>();
  /** The questions that each member got. */
  readonly questions: [node: number, question: string][] = [];
  readonly #others = new Map<number, MetadApps>();

  constructor(settings: Partial<MetadSettings> = {}, parts: NodeParts = {}) {
    super(settings, parts);
    this.replica.applyAll([{ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }]);
    const own = this.replica.status.bind(this.replica);
    const survey: Replica['survey'] = async (node, question) => {
      this.questions.push([node, question]);
      const text = this.unreachable.has(node)
        ? undefined
        : await this.#others.get(node)?.observations.answer(question);
      return text === undefined ? { type: 'silent', reason: 'it is down' } : { type: 'answered', text };
    };
    const status = () => ({ ...own(), id: 1, members: [1, ...this.#others.keys()] });
    Object.assign(this.replica, { status, survey });
    onTestFinished(() => this.stop());
  }

  /** Adds a member, or restarts it. */
  start(id: number, more: Partial<MetadDependencies> = {}): { readonly apps: MetadApps } {
    const isRestart = this.#others.has(id);
    this.#others.get(id)?.stop();
    const { replica, clock } = this;
    const apps = createMetadApps({
      barrierSpacingMs: 0,
      replica,
      clock,
      settings: DEFAULT_METAD_SETTINGS,
      isRestart,
      ...more,
    });
    this.#others.set(id, apps);
    this.apps.observations.followStatus();
    return { apps };
  }

  remove(id: number): void {
    this.#others.get(id)?.stop();
    this.#others.delete(id);
    this.apps.observations.followStatus();
  }

  stop(): Promise<void> {
    for (const apps of [this.apps, ...this.#others.values()]) apps.stop();
    return settle();
  }

  /** Reads as a guest, at any member. */
  read(
    client: string,
    path: string,
    { at = 1, ...sent }: Sent & { readonly at?: number } = {},
  ): Promise<Response> {
    return askMetadata(this.#others.get(at) ?? this.apps, path, { client, headers: JSON_TYPE, ...sent });
  }

  async get<T>(target: string): Promise<T> {
    const response = await this.manage('GET', target);
    if (response.status !== 200) throw new Error(`${target}: ${response.status} ${await response.text()}`);
    return (await response.json()) as T;
  }

  async readers(path: string): Promise<readonly Reader[]> {
    return (await this.get<{ readers: Reader[] }>(`/v1/readers${path}`)).readers;
  }

  requests(query = ''): Promise<GuestRequests> {
    return this.get(`/v1/requests?${query}`);
  }

  rollout(version: number, query = ''): Promise<Rollout<AppliedState>> {
    const more = query.includes('applied=true') ? ',applied,failed' : '';
    return this.get(`/v1/rollout/${version}?state=delivered,behind,idle,unknown${more}&${query}`);
  }

  /** The state of each host, address and range that the version concerns. */
  async states(version: number, query = ''): Promise<Record<string, string>> {
    const { hosts } = await this.rollout(version, query);
    return Object.fromEntries(
      hosts.map(({ host, address, range, state }) => [host ?? address ?? range, state]),
    );
  }

  /** A host that sees its own data and `/roles/web`. */
  addWeb(name: string, address: string, more: object = {}): Promise<number> {
    const mapping = { node: `/nodes/${name}`, role: '/roles/web' };
    return this.write('PUT', `/v1/hosts/${name}`, { addresses: [address], mapping, data: { name }, ...more });
  }
}

/** A request of a client in any network. Those outside the default one need a network whose proxy is 192.0.2.1. */
export function sentBy(client: string): Sent {
  const [address = '', network] = client.split('@');
  if (network === undefined || isMacClient(client)) return { client, headers: JSON_TYPE };
  return {
    client: '192.0.2.1',
    headers: { ...JSON_TYPE, 'x-metad-network': network, 'x-forwarded-for': address },
  };
}
