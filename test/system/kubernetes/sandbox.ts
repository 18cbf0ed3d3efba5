import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { z } from 'zod';
import { sh } from '../shell.ts';
import { CLAIM, call, GATEWAY, type Pod, SECRET } from './api.ts';

// What a container runtime makes of a pod: volumes, a network namespace, and a way to run a command in them.

const IMAGE = z.object({ Env: z.array(z.string()), Entrypoint: z.array(z.string()) });
const image = IMAGE.parse(JSON.parse(readFileSync('image/config.json', 'utf8')));

/** Fills the volumes, and returns their folders by name. Rejects while a Secret or a claim is missing. */
export async function prepareVolumes({ metadata, spec }: Pod): Promise<Map<string, string>> {
  const { fsGroup } = spec.securityContext;
  const objects = `/api/v1/namespaces/${metadata.namespace}`;
  const folders = new Map<string, string>();
  for (const { name, secret, persistentVolumeClaim: claim } of spec.volumes) {
    const owner =
      claim && CLAIM.parse(await call('GET', `${objects}/persistentvolumeclaims/${claim.claimName}`));
    const folder = resolve('volumes', (owner ?? { metadata }).metadata.uid, name);
    mkdirSync(folder, { recursive: true });
    chownSync(folder, 0, fsGroup);
    chmodSync(folder, 0o2775);
    folders.set(name, folder);
    if (secret === undefined) continue;
    const { data } = SECRET.parse(await call('GET', `${objects}/secrets/${secret.secretName}`));
    for (const [key, value] of Object.entries(data))
      writeFileSync(`${folder}/${key}`, value, { encoding: 'base64', mode: secret.defaultMode | 0o440 });
  }
  return folders;
}

/** The namespace has the name of the pod's address. */
export async function connect(address: string): Promise<void> {
  await sh(`
    ip netns add ${address}
    ip link add ${address} up type veth peer name eth0 netns ${address}
    ip route add ${address} dev ${address}
    ip -n ${address} address add ${address} dev eth0
    ip -n ${address} link set lo up
    ip -n ${address} link set eth0 up
    ip address add ${GATEWAY} dev ${address}
    ip -n ${address} route add default via ${GATEWAY} dev eth0 onlink`);
}

export async function disconnect(address: string): Promise<void> {
  await sh(`ip link delete ${address} && ip netns delete ${address}`);
}

/** Writes the script `pods/NAME/enter`, which runs its arguments as the pod's container would. Returns the container's command. */
export async function writeEntry(
  pod: Pod,
  address: string,
  volumes: ReadonlyMap<string, string>,
): Promise<string[]> {
  const { name, namespace } = pod.metadata;
  const [{ command, args, volumeMounts }] = pod.spec.containers;
  const { runAsUser, runAsGroup, fsGroup } = pod.spec.securityContext;
  const [folder, root, variables] = [resolve('pods', name), resolve('image/root'), await variablesOf(pod)];
  for (const path of ['/etc', '/dev', '/proc', ...volumeMounts.map(({ mountPath }) => mountPath)])
    mkdirSync(root + path, { recursive: true });
  mkdirSync(folder, { recursive: true });
  const files = {
    hosts: `127.0.0.1 localhost\n::1 localhost\n${address} ${name}\n`,
    'resolv.conf': `nameserver ${GATEWAY}\nsearch ${namespace}.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n`,
  };
  for (const [file, text] of Object.entries(files)) {
    writeFileSync(`${folder}/${file}`, text);
    writeFileSync(`${root}/etc/${file}`, '', { flag: 'a' });
  }
  // A runtime sets HOME so for a user without an account.
  const environment = ['HOME=/', ...image.Env, ...[...variables].map((pair) => pair.join('='))];
  const inside = [
    `hostname ${name}`,
    `mount --bind -o ro ${root} ${root}`,
    `mount --rbind /dev ${root}/dev`,
    `mount -t proc proc ${root}/proc`,
    ...Object.keys(files).map((file) => `mount --bind ${folder}/${file} ${root}/etc/${file}`),
    ...volumeMounts.map(
      ({ name, mountPath, readOnly }) =>
        `mount --bind -o ${readOnly ? 'ro' : 'rw'} ${volumes.get(name)} ${root}${mountPath}`,
    ),
    `exec setpriv --no-new-privs env -i ${environment.map(quote).join(' ')} \\
      /usr/sbin/chroot --userspec +${runAsUser}:+${runAsGroup} --groups +${fsGroup} ${root} "$@"`,
  ];
  writeFileSync(`${folder}/inside`, inside.join('\n'));
  writeFileSync(
    `${folder}/enter`,
    `exec ip netns exec ${address} unshare --mount --uts --pid --fork --kill-child bash -e ${folder}/inside "$@"`,
  );
  return [...(command ?? image.Entrypoint), ...args.map((arg) => expand(arg, variables))];
}

async function variablesOf({ metadata, spec }: Pod): Promise<Map<string, string>> {
  const labels = new Map(
    Object.entries(metadata.labels).map(([label, value]) => [`metadata.labels['${label}']`, value]),
  );
  const variables = new Map<string, string>();
  for (const { name, value, valueFrom } of spec.containers[0].env) {
    if (valueFrom?.secretKeyRef) {
      const { name: secret, key } = valueFrom.secretKeyRef;
      const { data } = SECRET.parse(
        await call('GET', `/api/v1/namespaces/${metadata.namespace}/secrets/${secret}`),
      );
      if (data[key] !== undefined) variables.set(name, Buffer.from(data[key], 'base64').toString());
      continue;
    }
    const text = valueFrom?.fieldRef ? labels.get(valueFrom.fieldRef.fieldPath) : expand(value, variables);
    if (text === undefined) throw new Error(`${name} does not name a label of the pod`);
    variables.set(name, text);
  }
  return variables;
}

function expand(text: string, variables: ReadonlyMap<string, string>): string {
  return text.replace(/\$\((\w+)\)/g, (reference, name: string) => variables.get(name) ?? reference);
}

function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
