import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { sh } from './shell.ts';

export const APT_INSTALL = 'DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends';

/** A `setup` for a system like Debian's cloud images. */
export const CLOUD_IMAGE = `
  ${APT_INSTALL} linux-image-cloud-amd64 systemd-sysv dbus udev e2fsprogs iproute2 netplan.io openssh-server sudo cloud-init
  update-locale LANG=C.UTF-8
  systemctl enable systemd-networkd
  echo '/dev/vda / ext4 defaults 0 0' > /etc/fstab
  echo '127.0.0.1 localhost' > /etc/hosts
  : > /etc/resolv.conf
  apt-get clean
`;

/** Root file systems and programs stay here for the next run. */
export const CACHE = '/var/cache/metad-tests';

/** Installs Debian packages on this machine, unless it has them. */
export async function install(...packages: readonly string[]): Promise<void> {
  if (process.getuid?.() !== 0) throw new Error('the system tests need root: see test/README.md');
  await sh(`dpkg --status "$@" || { apt-get update && ${APT_INSTALL} "$@"; }`, ...packages);
}

/** Returns a folder with the files of Debian packages. Unlike `install`, it runs none of their scripts. */
export async function unpack(...packages: readonly string[]): Promise<string> {
  const folder = `${CACHE}/${packages.join('+')}`;
  if (existsSync(folder)) return folder;
  await sh(
    `rm -rf ${folder}.new; mkdir -p ${folder}.new; cd ${folder}.new
    apt-get download "$@" || { apt-get update; apt-get download "$@"; }
    for file in *.deb; do dpkg --extract $file .; rm $file; done
    mv ${folder}.new ${folder}`,
    ...packages,
  );
  return folder;
}

/** Returns a folder with a minimal Debian, in which the script `setup` has run. Callers must not change it. */
export async function debianRoot(suite: string, setup = ''): Promise<string> {
  const root = `${CACHE}/${suite}-${hash('sha256', setup).slice(0, 8)}`;
  if (existsSync(root)) return root;
  await install('debootstrap');
  const unfinished = `${root}.new`;
  const script =
    setup === ''
      ? `debootstrap --variant=minbase ${suite} ${unfinished}`
      : `cp -a ${await debianRoot(suite)} ${unfinished}
         mount -t proc proc ${unfinished}/proc
         chroot ${unfinished} bash -ec "apt-get update; $0"`;
  await sh(`rm -rf ${unfinished} && mkdir -p ${CACHE}`);
  // In these namespaces, no mount and no process outlives the script.
  await sh(
    `unshare --mount --pid --fork --mount-proc bash -ec "$@" && mv ${unfinished} ${root}`,
    script,
    setup,
  );
  return root;
}
