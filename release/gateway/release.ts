import { buildGoPackages, type GoRelease, type GoService } from '../go-packages.ts';

const GATEWAY: GoService = {
  name: 'metad-gateway',
  folder: import.meta.dirname,
  sharedFiles: ['metad.py'],
  section: 'net',
  description: [
    'hypervisor gateway for the metad metadata service',
    'Forwards requests from VMs for 169.254.169.254 to a metad cluster, and identifies each VM by its NIC.',
  ],
};

/** Writes an archive and a Debian package of `metad-gateway` for each architecture. */
export function buildGatewayRelease(release: GoRelease): void {
  buildGoPackages(GATEWAY, release);
}
