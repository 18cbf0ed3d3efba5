import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';

export const USAGE = `Measures how many reads one node answers. Then invites a learner under load, and compares one node with two.

    node examples/learner-capacity/run.mjs

    --seconds N       length of each measurement (default: 5)
    --hosts N         number of registered hosts, each with its own response (default: 10000)
    --connections N   number of clients, with one request at a time each (default: 32)
    --share S         share of a core for each node, if there are too few cores (default: 0.4)
    --port PORT       first of five ports on 127.0.0.1 (default: 18080)

With three or more cores and taskset, each node gets its own core, and the clients get the others. With fewer cores, each node
gets a share of one through a cgroup, which needs root. Otherwise nodes and clients share all cores, and the result is
estimated from the processor time of the nodes.
`;

/** An invalid option. The message contains the reason. */
export class UsageError extends Error {}

/**
 * @param {string[]} args
 * @returns {{ seconds: number, hosts: number, connections: number, share: number, port: number, cores: number, help: boolean }}
 */
export function readOptions(args) {
  const { seconds, hosts, connections, share, port, help } = parse(args);
  return {
    seconds: positive('seconds', seconds),
    hosts: positive('hosts', hosts, { multipleOf: 1, max: 1_000_000 }),
    connections: positive('connections', connections, { multipleOf: 2, max: 1000 }),
    share: positive('share', share, { max: 1 }),
    port: positive('port', port, { multipleOf: 1, max: 65_530 }),
    cores: availableParallelism(),
    help,
  };
}

function parse(args) {
  try {
    return parseArgs({
      args,
      options: {
        seconds: { type: 'string', default: '5' },
        hosts: { type: 'string', default: '10000' },
        connections: { type: 'string', default: '32' },
        share: { type: 'string', default: '0.4' },
        port: { type: 'string', default: '18080' },
        help: { type: 'boolean', default: false },
      },
    }).values;
  } catch (error) {
    throw error instanceof TypeError ? new UsageError(error.message) : error;
  }
}

function positive(name, text, { multipleOf = null, max = Number.MAX_SAFE_INTEGER } = {}) {
  const value = Number(text);
  const fits = value > 0 && value <= max && (multipleOf === null || value % multipleOf === 0);
  if (fits) return value;
  const kind = multipleOf === 2 ? 'an even number' : multipleOf === 1 ? 'a whole number' : 'a number';
  throw new UsageError(`--${name}: expected ${kind} above 0 and at most ${max}, not '${text}'`);
}
