import { existsSync, readFileSync } from 'node:fs';

// A kubelet expects a machine of its own: it changes settings of the kernel, and fills /run, /var/lib and /var/log.

/** The kubelet writes each of these sysctls unless it has this value. No namespace covers them. */
const KUBELET_SETTINGS = { 'vm/overcommit_memory': 1, 'kernel/panic': 10, 'kernel/panic_on_oops': 1 };

/** The kubelet or kube-proxy would also write these, if they had other values than the defaults. */
const OTHER_SETTINGS = [
  'vm/panic_on_oom',
  'kernel/keys/root_maxkeys',
  'kernel/keys/root_maxbytes',
  'net/ipv4/ip_forward',
];

/** The options of `unshare`. Its new mounts are private. */
export const NAMESPACES = '--net --mount --pid --cgroup --uts --ipc --fork --kill-child --mount-proc';

/**
 * The first commands in these namespaces. The kubelet finds its values in private files, and can write no others. It sees
 * only the control group in which the namespaces were made. Mounts are shared only from here on, so none reaches the machine.
 */
export const ISOLATE = `
  mkdir sysctl lib log
  for name in vm kernel; do mount --bind -o ro /proc/sys/$name /proc/sys/$name; done
  ${Object.entries(KUBELET_SETTINGS)
    .map(([name, value], i) => `echo ${value} > sysctl/${i}; mount --bind sysctl/${i} /proc/sys/${name}`)
    .join('\n')}
  test ! -w /proc/sys/vm/panic_on_oom
  test ! -w /proc/sys/kernel/keys/root_maxkeys
  mount -t tmpfs run /run
  mount --bind lib /var/lib
  mount --bind log /var/log
  umount --lazy /sys
  mount -t sysfs -o ro sysfs /sys
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  mount --make-rshared /`;

/** The settings of this machine that Kubernetes must leave alone, and whether it has left its folders here. */
export function machineSettings(): Record<string, string | boolean> {
  const sysctls = [...Object.keys(KUBELET_SETTINGS), ...OTHER_SETTINGS].map((name) => `/proc/sys/${name}`);
  const folders = ['/var/lib/kubelet', '/var/log/pods', '/run/containerd', '/opt/containerd'];
  return Object.fromEntries([
    ...sysctls.map((file) => [file, readFileSync(file, 'utf8')]),
    ...folders.map((folder) => [folder, existsSync(folder)]),
  ]);
}
