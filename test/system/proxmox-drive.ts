import { hash } from 'node:crypto';

export interface CloudInitTab {
  readonly name: string;
  readonly key: string;
  readonly mac: string;
  readonly address: string;
  readonly router: string;
}

/** The files of Proxmox's cloud-init drive, with `ciuser: ann` and `ciupgrade: 0`. */
export function driveFiles({ name, key, mac, address, router }: CloudInitTab): Record<string, string> {
  const userData = `#cloud-config
hostname: ${name}
manage_etc_hosts: true
fqdn: ${name}
user: ann
ssh_authorized_keys:
  - ${key}
chpasswd:
  expire: False
users:
  - default
`;
  const network = `version: 1
config:
    - type: physical
      name: eth0
      mac_address: '${mac}'
      subnets:
      - type: static
        address: '${address}'
        netmask: '255.255.255.0'
        gateway: '${router}'
    - type: nameserver
      address:
      - '${router}'
      search:
      - 'example.com'
`;
  const metaData = `instance-id: ${hash('sha1', userData + network)}\n`;
  return { 'user-data': userData, 'network-config': network, 'meta-data': metaData };
}
