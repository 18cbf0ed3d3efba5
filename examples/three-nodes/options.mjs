import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

const MAX_NODES = 9;

export const USAGE = `Starts a metad cluster on this machine, and stops it on Ctrl-C.

npm start -- [flags]

  --nodes N               number of nodes, 1 to ${MAX_NODES} (default: 3)
  --fresh                 delete the data of earlier starts
  --no_sample             do not load the sample data
  --data_dir PATH         directory for data and logs (default: .metad in the repository)
  --metadata_port N       metadata port of node 1; the others use the next ports (default: 8080)
  --manage_port N         manage port of node 1 (default: 9611)
  --cluster_port N        cluster port of node 1 (default: 21001)
  --allowed_origins URLS  websites that may read the metadata ports from a browser
  --log_level LEVEL       log level of the nodes (default: info)
  --help                  print this text
`;

/** An invalid option. The message contains the reason. */
export class UsageError extends Error {}

/**
 * @typedef {object} Options
 * @property {number} nodes
 * @property {boolean} fresh
 * @property {boolean} sample
 * @property {string} dataDir absolute
 * @property {Record<'metadata' | 'manage' | 'cluster', number>} ports of node 1
 * @property {string} allowedOrigins
 * @property {string} logLevel
 */

/**
 * @param {string[]} args
 * @param {string} defaultDataDir
 * @returns {Options | null} null for --help
 */
export function readOptions(args, defaultDataDir) {
  const values = parse(args.map(withUnderscores));
  if (values.help) return null;
  const nodes = integer('nodes', values.nodes, 1, MAX_NODES);
  const lastFirstPort = 65_535 - (nodes - 1);
  const ports = {
    metadata: integer('metadata_port', values.metadata_port, 1, lastFirstPort),
    manage: integer('manage_port', values.manage_port, 1, lastFirstPort),
    cluster: integer('cluster_port', values.cluster_port, 1, lastFirstPort),
  };
  refuseOverlap(ports, nodes);
  return {
    nodes,
    fresh: values.fresh,
    sample: !values.no_sample,
    dataDir: values.data_dir === undefined ? defaultDataDir : resolve(values.data_dir),
    ports,
    allowedOrigins: values.allowed_origins,
    logLevel: values.log_level,
  };
}

function parse(args) {
  try {
    return parseArgs({
      // Unlike npm, pnpm passes on the `--` before the flags.
      args: args[0] === '--' ? args.slice(1) : args,
      options: {
        nodes: { type: 'string', default: '3' },
        fresh: { type: 'boolean', default: false },
        no_sample: { type: 'boolean', default: false },
        data_dir: { type: 'string' },
        metadata_port: { type: 'string', default: '8080' },
        manage_port: { type: 'string', default: '9611' },
        cluster_port: { type: 'string', default: '21001' },
        allowed_origins: { type: 'string', default: '' },
        log_level: { type: 'string', default: 'info' },
        help: { type: 'boolean', short: 'h', default: false },
      },
    }).values;
  } catch (error) {
    if (!String(error.code).startsWith('ERR_PARSE_ARGS_')) throw error;
    throw new UsageError(error.message);
  }
}

/** Accepts `--data-dir` as well as `--data_dir`. */
function withUnderscores(arg) {
  return arg.replace(/^--[^=]+/, (flag) => `--${flag.slice(2).replaceAll('-', '_')}`);
}

function integer(name, text, min, max) {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  throw new UsageError(`--${name}: expected a number from ${min} to ${max}, not '${text}'`);
}

function refuseOverlap(ports, nodes) {
  const sorted = Object.entries(ports).sort(([, a], [, b]) => a - b);
  for (const [index, [name, port]] of sorted.entries()) {
    const [previousName, previousPort] = sorted[index - 1] ?? [];
    if (previousPort !== undefined && port - previousPort < nodes) {
      throw new UsageError(
        `--${previousName}_port ${previousPort} and --${name}_port ${port} overlap: ` +
          `each needs ${nodes} ports in a row`,
      );
    }
  }
}
