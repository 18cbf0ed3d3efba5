import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { debianRoot, install } from './debian.ts';
import { commandsIn } from './document.ts';
import { ROOT, sh } from './shell.ts';

/** Builds the image `metad` as documented, and keeps it in `folder`. Returns the variables with which Podman finds it. */
export async function buildImage(folder: string): Promise<string> {
  await install('podman', 'buildah', 'runc');
  const podman = configurePodman(folder);
  const [build = ''] = commandsIn('docs/operations/packages.md', '## In a container');
  // Registries can't be reached from everywhere. The base image gets the same files from Debian's packages.
  const base = `tar -C ${await debianRoot('bookworm')} -c . | podman import - docker.io/library/debian:12-slim`;
  await sh(`${podman} unshare --mount bash -ec "$1"`, `${base}; cd ${ROOT}; ${build}`);
  return podman;
}

/** Returns the variables with which Podman needs no systemd, and leaves the images of this machine alone. */
function configurePodman(folder: string): string {
  writeFileSync(
    join(folder, 'containers.conf'),
    `[containers]
    default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
    [engine]
    runtime = "runc"
    cgroup_manager = "cgroupfs"
    events_logger = "file"`,
  );
  writeFileSync(
    join(folder, 'storage.conf'),
    `[storage]
    driver = "overlay"
    graphroot = "${folder}/images"
    runroot = "${folder}/running"`,
  );
  return `CONTAINERS_CONF=${folder}/containers.conf CONTAINERS_STORAGE_CONF=${folder}/storage.conf BUILDAH_ISOLATION=chroot`;
}
