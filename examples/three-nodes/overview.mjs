import { fileURLToPath } from 'node:url';
import { HOST } from './node-process.mjs';

/** The directory in which npm has installed the commands of this checkout. */
const COMMANDS = fileURLToPath(new URL('../../node_modules/.bin', import.meta.url));

const url = (port) => `http://${HOST}:${port}`;

/**
 * Returns a description of the running nodes, with a few commands to try.
 *
 * @param {import('./node-process.mjs').NodeProcess[]} nodes
 * @param {{ leader: import('./leader.mjs').Leader | null, sampled: boolean, dataDir: string }} state
 */
export function overview(nodes, { leader, sampled, dataDir }) {
  const ports = nodes.map(({ plan }) => plan.ports);
  const [first, second] = [ports[0], ports[1] ?? ports[0]];
  const endpoints = ports.map(({ manage }) => `${HOST}:${manage}`).join(',');
  return `
${addresses(nodes)}

${leader === null ? 'There is no leader yet.' : `Node ${leader.id} leads in term ${leader.term}.`}
${sampled ? 'The sample data describes three hosts of a small shop. This machine acts as one of them, web-1.\nThis script has read the metadata of each host once, so the console shows them as served for 10 minutes.' : 'The cluster contains data already, so no sample data was loaded.'}
Data and logs: ${dataDir}/node-1, ${dataDir}/node-1.log …

Web console: ${url(first.manage)}/console/

Try these commands:

  curl ${url(first.metadata)}/latest/user-data
      shows what cloud-init would boot this machine with. A VM asks for the same path at 169.254.169.254

  curl ${url(first.metadata)}/self
      shows this machine's own metadata: its node, its role and its cluster

  curl -i '${url(second.metadata)}/self/cluster/release?wait=true'
      waits on ${second === first ? 'the node' : 'another node'} until the value changes. Leave it running, and use a second terminal:

  export PATH="${COMMANDS}:$PATH" METADCTL_ENDPOINTS=${endpoints}
  metadctl put /clusters/shop/release 2.5.0
      changes the value. The wait ends with the new value and its X-Metad-Version. The first line makes metad and metadctl
      available in this terminal, for this cluster

  metadctl status
      shows the nodes

Ctrl-C stops ${nodes.length === 1 ? 'the node' : 'all nodes'}.`.slice(1);
}

function addresses(nodes) {
  const rows = nodes.map(({ plan: { id, ports } }) => [`${id}`, ...Object.values(ports).map(url)]);
  return [['Node', 'Metadata API', 'Manage API', 'Cluster API'], ...rows]
    .map(([id, ...urls]) => `${id.padEnd(6)}${urls.map((text) => text.padEnd(24)).join('')}`.trimEnd())
    .join('\n');
}
