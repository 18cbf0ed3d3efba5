import { GROUPS_LEVEL } from '@metad/kv-store/internal';
import type { GroupMember, ManagedGroup } from '../../src/client/vm/managed-groups.ts';
import type { GroupMessage } from '../../src/vm/groups/group-call.ts';
import { TenantNode } from './tenant-node.ts';
import { JSON_TYPE, type Sent, settle } from './test-node.ts';

export const TTL_MS = 6000;
export const SHOP = {
  profile: 'shop',
  presence: '/live/shop',
  ttl: TTL_MS / 1000,
  slots: 1,
  slotTimeout: 20,
};
const STEP_MS = 250;

export function addressOf(n: number): string {
  return `10.0.0.${n}`;
}

/** The leader of a cluster with the group `shop`, whose hosts are `web-1` and so on. The test plays the other nodes. */
export class GroupNode extends TenantNode {
  /** The guests that report to this node while time passes. */
  readonly reporting = new Set<number>();
  /** For each other node that works, the guests that report through it. */
  readonly others = new Map<number, Set<number>>();
  readonly cluster = { id: 1, leader: 1, members: [1] };

  static async open(hosts = 4, group: object = SHOP): Promise<GroupNode> {
    const node = new GroupNode();
    const status = node.replica.status.bind(node.replica);
    node.replica.status = () => ({ ...status(), ...node.cluster });
    node.replica.applyAll([{ type: 'setFeatureLevel', level: GROUPS_LEVEL }]);
    await node.write('PUT', '/v1/profiles/shop', {});
    for (let n = 1; n <= hosts; n += 1) await node.register(`web-${n}`, addressOf(n), { profiles: ['shop'] });
    await node.write('PUT', '/v1/data/_metad/groups/shop', group);
    node.apps.maintain();
    return node;
  }

  addNode(id: number, ...guests: number[]): void {
    this.cluster.members = [...new Set([...this.cluster.members, id])];
    this.others.set(id, new Set(guests));
  }

  /** Ends this node's leadership, and begins a new one. */
  reelect(): void {
    this.cluster.leader = 0;
    this.apps.observations.followStatus();
    this.cluster.leader = 1;
  }

  async join(...guests: number[]): Promise<void> {
    for (const n of guests) this.reporting.add(n);
    await this.pass(1000);
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= STEP_MS) {
      for (const n of this.reporting) void this.put(n, 'up');
      for (const [node, guests] of this.others) {
        const reports = [...guests].map((n): [string, string, boolean, number] => [
          addressOf(n),
          this.leaseOf(n),
          true,
          0,
        ]);
        void this.call(node, { kind: 'reports', reports, isComplete: true });
      }
      this.clock.advance(STEP_MS);
      await settle();
    }
  }

  put(n: number, action: string, sent: Sent = {}): Promise<Response> {
    return this.metadata(`/group/${action}`, { client: addressOf(n), method: 'PUT', ...sent });
  }

  /** Lets time pass until the request has its response. Returns its slot, or the status of a refusal. */
  async ask(n: number, action: string, sent: Sent = {}): Promise<string | number | null> {
    const pending = this.put(n, action, sent);
    for (;;) {
      const response = await Promise.race([pending, settle()]);
      if (response)
        return response.ok ? ((await response.json()) as { slot: string | null }).slot : response.status;
      await this.pass(STEP_MS);
    }
  }

  call(node: number, message: GroupMessage) {
    return this.apps.groupCall({ node, text: JSON.stringify(message) });
  }

  leaseOf(n: number): string {
    return this.replica.state.read((view) => view.registry().binding(addressOf(n))?.tenure ?? '');
  }

  /** The numbers of the hosts that have a value in the presence branch. */
  get present(): number[] {
    const leaves = this.replica.state.read((view) => view.leaves('data', SHOP.presence));
    return leaves.map(([path]) => Number(path.split('-').at(-1)));
  }

  async get<T>(path: string): Promise<T> {
    return (await (await this.manage('GET', path, undefined, { headers: JSON_TYPE })).json()) as T;
  }

  async group(name = 'shop'): Promise<ManagedGroup | undefined> {
    return (await this.get<{ groups: ManagedGroup[] }>('/v1/groups')).groups.find((one) => one.name === name);
  }

  async holders(): Promise<string[] | undefined> {
    return (await this.group())?.holders.map(({ host }) => host);
  }

  async states(): Promise<string[]> {
    const page = await this.get<{ 'group-members': GroupMember[] }>('/v1/group-members?group=shop');
    return page['group-members'].map(({ state }) => state);
  }
}
