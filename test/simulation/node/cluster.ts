import { assert, type NodeId, nodeId } from '@metad/raft-core';
import { firstMembership } from '../../../packages/raft-core/simulation/memberships-seen.ts';
import { isMinority } from '../../../packages/raft-core/simulation/minority.ts';
import { Checks } from './checks.ts';
import { DamageChecks } from './damage-checks.ts';
import { Machine } from './machine.ts';
import type { World } from './world.ts';

/** The machines of a run. They start with empty disks, and the first voters found the cluster. */
export class Cluster {
  readonly world: World;
  readonly checks: Checks;
  readonly damageChecks: DamageChecks;
  readonly ids: readonly NodeId[];
  readonly machines: readonly Machine[];
  /** The voters of the operator's changes that may still begin. */
  readonly wantedVoters = new Set<readonly NodeId[]>();

  constructor(world: World) {
    this.world = world;
    this.ids = Array.from({ length: world.profile.nodes }, (_, i) => nodeId(i + 1));
    const founders = firstMembership(this.ids.slice(0, world.profile.voters), []);
    this.checks = new Checks(world, () => this.machines, founders);
    this.damageChecks = new DamageChecks();
    const locate = (addr: string) => {
      const machine = this.machines.find(({ record }) => record.addr === addr);
      assert(machine !== undefined, 'every address has a machine');
      return { id: machine.id, transport: machine.running?.parts.transport ?? null };
    };
    const { checks, damageChecks } = this;
    this.machines = this.ids.map((id) => new Machine({ id, world, checks, damageChecks, founders, locate }));
    for (const machine of this.machines) machine.start();
  }

  /** The leader of the latest term, if there is one. */
  get leader(): Machine | undefined {
    const termOf = ({ running }: Machine) =>
      running?.parts.node.state.role === 'leader' ? running.parts.node.state.term : 0;
    return this.machines.filter((machine) => termOf(machine) > 0).sort((a, b) => termOf(b) - termOf(a))[0];
  }

  /** The machines that are members, whichever open change of the membership succeeds. */
  get members(): Machine[] {
    return this.machines.filter((machine) => this.checks.memberships.every((one) => machine.isIn(one)));
  }

  /** Each set of voters that is in effect, or may still take effect. */
  get configs(): (readonly NodeId[])[] {
    return this.checks.memberships.flatMap((one) => one.configs);
  }

  /** Whether these nodes and the damaged ones together are a minority. */
  canSpare(nodes: readonly NodeId[], configs = this.configs): boolean {
    const damaged = this.machines.filter(({ isDamaged }) => isDamaged).map(({ id }) => id);
    return isMinority([...nodes, ...damaged], configs);
  }

  describe(): string {
    const describe = ({ id, running, disk }: Machine) => {
      if (running === null) return `n${id} is down`;
      const { role, term, leader, lastLog, applied } = running.parts.node.status();
      const damage = running.parts.dataChecks.repair.damage ?? (disk.flaw && `flaw ${disk.flaw.id}`);
      return `n${id} ${role} in term ${term}, leader ${leader ?? 'none'}, last ${lastLog.index}, applied ${applied}${damage === null ? '' : ` (${damage})`}`;
    };
    return this.machines.map(describe).join('; ');
  }
}
