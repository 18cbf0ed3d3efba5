import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * @typedef {object} CpuBudget The processor time that a node may use.
 * @property {'core' | 'share' | 'unlimited'} kind
 * @property {number} cores the share of a core, or 1 if it is unlimited
 * @property {string} words a description
 * @property {(node: number, command: string[]) => string[]} command returns a command that starts a program
 * with this limit
 * @property {() => void} release removes the limit after the nodes have ended
 */

const CGROUPS = '/sys/fs/cgroup';
/**
 * Short, so that a node that has used its share does not pause for long. The cluster would consider it dead.
 */
const PERIOD_US = 10_000;

/**
 * Returns the best limit that this machine supports: a core for each node and one for the clients, or a share
 * of a core for each node, or no limit.
 *
 * @param {{ nodes: number, cores: number, share: number }} options
 * @returns {CpuBudget}
 */
export function cpuBudget({ nodes, cores, share }) {
  if (cores > nodes && hasTaskset()) return ownCores(nodes, cores);
  return cgroupShares(nodes, share) ?? unlimited();
}

function hasTaskset() {
  try {
    execFileSync('taskset', ['--version'], { stdio: 'ignore' });
    return true;
  } catch (error) {
    if (error.code === 'ENOENT') return false;
    throw error;
  }
}

/** Each node gets its own core. This process, which runs the clients, gets the others. */
function ownCores(nodes, cores) {
  execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', `${nodes}-${cores - 1}`, `${process.pid}`], {
    stdio: 'ignore',
  });
  return {
    kind: 'core',
    cores: 1,
    words: `each node has a core of its own, the clients have ${cores - nodes}`,
    command: (node, command) => ['taskset', '--cpu-list', `${node - 1}`, ...command],
    release: () => undefined,
  };
}

/** Returns null if no cgroup can be created. */
export function cgroupShares(nodes, share) {
  const groups = Array.from({ length: nodes }, (_, i) => `metad-learner-capacity-${process.pid}-${i + 1}`);
  const made = [];
  const release = () => {
    for (const folder of made.splice(0)) rmdirSync(folder);
  };
  try {
    for (const group of groups) {
      const folder = join(cpuHierarchy(), group);
      mkdirSync(folder);
      made.push(folder);
      limit(folder, Math.round(share * PERIOD_US));
    }
  } catch (error) {
    // This user is not root, or there are no cgroups, or they cannot be changed.
    if (error.syscall === undefined) throw error;
    release();
    return null;
  }
  const folders = [...made];
  return {
    kind: 'share',
    cores: share,
    words: `each node may use ${share} of a core, the clients have the rest`,
    adopt: (node, pid) => writeFileSync(join(folders[node - 1], 'cgroup.procs'), `${pid}`),
    // The shell joins the group before it starts the program.
    command: (node, command) => [
      'sh',
      '-c',
      `echo $$ > '${folders[node - 1]}/cgroup.procs' && exec "$@"`,
      'sh',
      ...command,
    ],
    release,
  };
}

/** The directory for groups with a limit of processor time. cgroup version 1 has a separate tree for it. */
function cpuHierarchy() {
  return existsSync(join(CGROUPS, 'cgroup.controllers')) ? CGROUPS : join(CGROUPS, 'cpu');
}

function limit(folder, quotaUs) {
  if (existsSync(join(folder, 'cpu.cfs_quota_us'))) {
    writeFileSync(join(folder, 'cpu.cfs_period_us'), `${PERIOD_US}`);
    writeFileSync(join(folder, 'cpu.cfs_quota_us'), `${quotaUs}`);
  } else {
    // Without this read, a missing controller would not cause an error.
    readFileSync(join(folder, 'cpu.max'));
    writeFileSync(join(folder, 'cpu.max'), `${quotaUs} ${PERIOD_US}`);
  }
}

function unlimited() {
  return {
    kind: 'unlimited',
    cores: 1,
    words: 'nodes and clients share all cores: there are too few for one each, and no cgroup can be made',
    command: (_, command) => command,
    release: () => undefined,
  };
}
