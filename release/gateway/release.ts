import { buildGoPackages, type GoRelease, type GoService } from '../go-packages.ts';

const GATEWAY: GoService = {
  name: 'metad-gateway',
  folder: import.meta.dirname,
  sharedFiles: ['metad.py'],
  section: 'net',
  description: [
    'hypervisor gateway of the metadata service metad',
    'Answers 169.254.169.254 on the NIC of each VM, and passes the requests to a cluster under the name of that NIC.',
  ],
};

/** Writes an archive and a Debian package of `metad-gateway` for each architecture. */
export function buildGatewayRelease(release: GoRelease): void {
  buildGoPackages(GATEWAY, release);
}
