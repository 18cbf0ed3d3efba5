import { spawn } from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ENDPOINT_SLICE, GATEWAY, list } from './api.ts';

// Stands in for the cluster's DNS. It names the ready endpoints of headless Services. Each change takes effect only after the
// seconds in the first argument, as behind a cache at its worst.

const lagMs = Number(process.argv[2]) * 1000;
const file = `${process.cwd()}/dns-names`;
writeFileSync(file, '');
const options = ['--no-daemon', '--conf-file=/dev/null', '--no-resolv', '--no-hosts', '--local=/#/'];
const dnsmasq = spawn('dnsmasq', [...options, `--listen-address=${GATEWAY}`, `--addn-hosts=${file}`], {
  stdio: 'inherit',
});

async function readNames(): Promise<string> {
  const path = '/apis/discovery.k8s.io/v1/endpointslices?labelSelector=service.kubernetes.io/headless';
  const lines = (await list(path, ENDPOINT_SLICE)).flatMap(({ metadata, endpoints }) => {
    const domain = `${metadata.labels['kubernetes.io/service-name']}.${metadata.namespace}.svc.cluster.local`;
    return (endpoints ?? [])
      .filter(({ hostname, conditions }) => hostname !== undefined && conditions.ready)
      .map(({ addresses, hostname }) => `${addresses[0]} ${hostname}.${domain}\n`);
  });
  return lines.sort().join('');
}

function publish(names: string): void {
  writeFileSync(`${file}.new`, names);
  renameSync(`${file}.new`, file);
  dnsmasq.kill('SIGHUP');
}

for (let last = ''; ; await sleep(500)) {
  const names = await readNames();
  if (names !== last) setTimeout(publish, lagMs, names);
  last = names;
}
