import { cachedByContent } from '../files/cached-by-content.ts';
import { isYamlMap, valueAt, type YamlMap } from '../files/value.ts';
import { readYaml } from '../files/yaml-file.ts';
import { hasDns, joinDns, type Link, type Network } from './link.ts';
import { novaLinks } from './nova-links.ts';
import { novaNetworks, servicesOf } from './nova-networks.ts';
import { Findings, Section } from './section.ts';
import { readVersion1 } from './version-1.ts';
import { readVersion2 } from './version-2.ts';

/**
 * Limits the time of parsing, in tokens of the YAML lexer. It must never shrink: stored files are translated when they
 * are served, and a file that was accepted would then fail.
 */
const MAX_YAML_TOKENS = 8000;

export const NO_NETWORK = '{"links":[],"networks":[],"services":[]}';

export interface Translation {
  /** The content of `network_data.json`. Undefined if there is none, so that the guest uses DHCP. */
  readonly networkData: string | undefined;
  /** Mistakes in the file itself. */
  readonly faults: readonly string[];
  /** Differences between the file and `networkData`. */
  readonly gaps: readonly string[];
  /** The MAC addresses by which the file selects NICs. */
  readonly macs: readonly string[];
}

/**
 * Translates cloud-init's `network-config` into OpenStack's `network_data.json`, as far as possible. It never fails:
 * whatever can't be translated gives a warning. Both versions of the file are read into `Link`s, from which Nova's
 * format is written.
 */
export const translateNetwork = cachedByContent(translate, (translated) => JSON.stringify(translated).length);

const USES_DHCP = 'with the OpenStack data source, the guest gets no network_data.json and uses DHCP';

function translate(bytes: Buffer): Translation {
  const file = readYaml(bytes, MAX_YAML_TOKENS);
  if (file.type === 'tooLarge')
    return { networkData: undefined, faults: [], gaps: [`the file ${file.reason}; ${USES_DHCP}`], macs: [] };
  if (file.type !== 'read')
    return { networkData: undefined, faults: [`the file ${file.reason}`], gaps: [], macs: [] };
  const findings = new Findings(file.locate);
  const { faults, gaps, macs } = findings;
  let networkData: string | undefined;
  if (!isYamlMap(file.value))
    faults.push(`the file ${file.oddSpace ?? 'must be YAML with lines such as "version: 2"'}`);
  else if (file.value.size > 0) {
    const fault = file.findCloudInitFault() ?? file.oddSpace;
    if (fault !== null) faults.push(`the file ${fault}`);
    for (const place of file.repeated) faults.push(`${place}: occurs twice; only the last one is used`);
    networkData = translateRoot(file.value, findings);
  }
  return { networkData, faults, gaps, macs };
}

function translateRoot(top: YamlMap, findings: Findings): string | undefined {
  const outer = new Section([], top, findings);
  const root = outer.has('network') ? outer.get('network').section() : outer;
  if (root !== outer)
    for (const [, { key }] of outer.rest())
      findings.fault(key, 'is ignored, because it is outside of the top-level key "network"');
  if (valueAt(top.get('network') ?? top, 'config') === 'disabled') return NO_NETWORK;
  const field = root.get('version');
  const likelyVersion = root.has('config') ? 1 : 2;
  if (field.value === undefined)
    findings.fault(field.key, `is missing, so NoCloud fails; add "version: ${likelyVersion}"`);
  const version = field.value === undefined ? likelyVersion : field.number(1, 2);
  if (version === undefined) {
    findings.gaps.push(USES_DHCP);
    return undefined;
  }
  return networkDataOf(version === 1 ? readVersion1(root) : readVersion2(root), findings);
}

function networkDataOf(network: Network, findings: Findings): string | undefined {
  for (const { type, mac } of network.links)
    if (type === 'physical' && mac !== undefined) findings.macs.push(mac);
  const translated = novaLinks(network.links, findings);
  const links = translated.map(({ link }) => link);
  const networks = links.flatMap((link) => novaNetworks(link, findings));
  if (networks.length === 0 && findings.isIncomplete) {
    findings.gaps.unshift(`no address can be translated to OpenStack's format, so ${USES_DHCP}`);
    return undefined;
  }
  const services = sharedServices({ links, dns: network.dns }, findings);
  return JSON.stringify({ links: translated.map(({ item }) => item), networks, services });
}

/**
 * Returns the top-level `services` of `network_data.json`: the shared name servers. Talos reads only these, so without
 * shared ones it gets those of all links. But cloud-init gives them to each link that has a static address and no name
 * servers. If there is such a link, the list stays empty.
 */
function sharedServices({ links, dns }: Network, findings: Findings): object[] {
  if (!hasDns(dns)) {
    const wouldInherit = (link: Link) => link.addresses.length > 0 && !hasDns(link.dns);
    return links.some(wouldInherit) ? [] : servicesOf(joinDns(links.map((link) => link.dns)));
  }
  const [first, ...others] = servicesOf(dns);
  if (first === undefined)
    findings.gap(
      dns.key,
      'these search domains are omitted from the OpenStack network data, because no name server is specified',
    );
  return first === undefined
    ? []
    : [{ ...first, ...(dns.search.length > 0 && { search: dns.search }) }, ...others];
}
