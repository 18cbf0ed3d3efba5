import { cachedByContent } from '../files/cached-by-content.ts';
import { isYamlMap, valueAt, type YamlMap } from '../files/value.ts';
import { readYaml } from '../files/yaml-file.ts';
import { hasDns, joinDns, type Link, type Network } from './link.ts';
import { novaLinks } from './nova-links.ts';
import { novaNetworks, servicesOf } from './nova-networks.ts';
import { Findings, Section } from './section.ts';
import { readVersion1 } from './version-1.ts';
import { readVersion2 } from './version-2.ts';

/** Stored files are translated when they are served, so this limit must never shrink. */
const MAX_TOKENS = 8000;

export const NO_NETWORK = '{"links":[],"networks":[],"services":[]}';

export interface Translation {
  /** The content of `network_data.json`. Undefined if there is none, so that the guest uses DHCP. */
  readonly networkData: string | undefined;
  /** Mistakes in the file itself. */
  readonly faults: readonly string[];
  /** Differences between the file and `networkData`. */
  readonly gaps: readonly string[];
}

/**
 * Translates cloud-init's `network-config` into OpenStack's `network_data.json`, as far as possible. It never fails:
 * whatever can't be translated gives a warning. Both versions of the file are read into `Link`s, from which Nova's
 * format is written.
 */
export const translateNetwork = cachedByContent(translate, (made) => JSON.stringify(made).length);

const USES_DHCP = 'under OpenStack, the guest gets no network_data.json and uses DHCP';

function translate(bytes: Buffer): Translation {
  const findings = new Findings();
  const { faults, gaps } = findings;
  const file = readYaml(bytes, MAX_TOKENS);
  let networkData: string | undefined;
  if (file.type === 'tooLarge') gaps.push(`the file ${file.reason}; ${USES_DHCP}`);
  else if (file.type !== 'read') faults.push(`the file ${file.reason}`);
  else if (!isYamlMap(file.value))
    faults.push(`the file ${file.oddSpace ?? 'must be YAML with lines such as "version: 2"'}`);
  else if (file.value.size > 0) {
    const fault = file.findCloudInitFault() ?? file.oddSpace;
    if (fault !== null) faults.push(`the file ${fault}`);
    for (const key of file.repeated) findings.fault(key, 'occurs twice; only the last one counts');
    networkData = translateRoot(file.value, findings);
  }
  return { networkData, faults, gaps };
}

function translateRoot(members: YamlMap, findings: Findings): string | undefined {
  const outer = new Section('', members, findings);
  const root = outer.has('network') ? outer.get('network').section() : outer;
  if (root !== outer)
    for (const [, { key }] of outer.rest()) findings.fault(key, 'is ignored outside of "network"');
  if (valueAt(members.get('network') ?? members, 'config') === 'disabled') return NO_NETWORK;
  const field = root.get('version');
  const likely = root.has('config') ? 1 : 2;
  if (field.value === undefined)
    findings.fault(field.key, `is missing, so NoCloud fails; add "version: ${likely}"`);
  const version = field.value === undefined ? likely : field.number(1, 2);
  if (version === undefined) {
    findings.gaps.push(USES_DHCP);
    return undefined;
  }
  return networkDataOf(version === 1 ? readVersion1(root) : readVersion2(root), findings);
}

function networkDataOf(network: Network, findings: Findings): string | undefined {
  const made = novaLinks(network.links, findings);
  const links = made.map(({ link }) => link);
  const networks = links.flatMap((link) => novaNetworks(link, findings));
  if (networks.length === 0 && findings.isIncomplete) {
    findings.gaps.unshift(`no address is left, so ${USES_DHCP}`);
    return undefined;
  }
  const services = sharedServices({ links, dns: network.dns }, findings);
  return JSON.stringify({ links: made.map(({ item }) => item), networks, services });
}

/**
 * Returns the top-level `services` of `network_data.json`: the shared name servers. Talos reads only these. cloud-init
 * gives them to each link that has a static address and no name servers.
 */
function sharedServices({ links, dns }: Network, findings: Findings): object[] {
  if (!hasDns(dns)) {
    const wouldInherit = (link: Link) => link.addresses.length > 0 && !hasDns(link.dns);
    return links.some(wouldInherit) ? [] : servicesOf(joinDns(links.map((link) => link.dns)));
  }
  const [first, ...others] = servicesOf(dns);
  if (first === undefined) findings.gap(dns.key, 'OpenStack leaves out search domains without a name server');
  return first === undefined
    ? []
    : [{ ...first, ...(dns.search.length > 0 && { search: dns.search }) }, ...others];
}
