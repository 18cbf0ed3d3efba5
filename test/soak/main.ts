import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { printTable } from '../bench/report.mjs';
import { whyNoHypervisor } from '../harness/hypervisor.ts';
import { METAD } from '../harness/script-process.ts';
import { SoakSite } from './site.ts';
import { RECOMMENDED_MIB, soak } from './soak.ts';

const USAGE = `usage: npm run soak -- [options] [-- FLAGS OF THE NODES]

Runs three nodes, a gateway and agents while hosts are added, booted, changed and removed. Guests hold long polls and
streams, and each node serves a change feed. Needs root and Go.

Exits with 1 if a request fails, a figure still grows in the last quarter, or a node exceeds ${RECOMMENDED_MIB} MiB.
The figures level off only after about 35,000 hosts, when the history and the idempotency keys have reached their limits.

  --minutes N   duration, up to 1440 (default: 60)
  --rate N      new hosts per second, up to 150 (default: 60)
  --hosts N     live hosts, up to 1000 (default: 1000)
  --metad FILE  the script bin/metad.js of another build
  --help        print this text`;

function refuse(reason: string): never {
  console.error(`${reason}\n\n${USAGE}`);
  process.exit(2);
}

function readArguments() {
  const text = (value: string) => ({ type: 'string', default: value }) as const;
  const options = { minutes: text('60'), rate: text('60'), hosts: text('1000'), metad: text(METAD) };
  try {
    return parseArgs({ allowPositionals: true, options: { ...options, help: { type: 'boolean' } } });
  } catch (error) {
    return refuse(String(error));
  }
}

async function main(): Promise<void> {
  const { values, positionals } = readArguments();
  if (values.help) return console.log(USAGE);
  const numberOf = (name: 'minutes' | 'rate' | 'hosts', max: number): number => {
    const value = Number(values[name]);
    return value >= 1 && value <= max ? value : refuse(`--${name} must be a number from 1 to ${max}`);
  };
  const [seconds, rate, liveHosts] = [
    60 * numberOf('minutes', 1440),
    numberOf('rate', 150),
    numberOf('hosts', 1000),
  ];
  const obstacle = whyNoHypervisor();
  if (obstacle !== null) refuse(obstacle);

  await using site = new SoakSite();
  await site.open(resolve(values.metad), positionals);
  const { hosts, vms, trends, errors } = await soak(site, {
    seconds,
    rate,
    liveHosts,
    onSample(figures, count) {
      const resident = site.nodes.ids.map((id) => figures[`node ${id}: resident MiB`]?.toFixed(0));
      console.error(
        `${process.uptime().toFixed(0)} s, ${count} hosts: the nodes use ${resident.join(', ')} MiB`,
      );
    },
  });
  printTable(
    ['mean in quarter', '1', '2', '3', '4', 'peak', 'trend'],
    trends.map(({ name, means, peak, isLevel }) => [
      name,
      ...[...means, peak].map((value) => value.toFixed(0)),
      isLevel ? 'level' : 'GROWS',
    ]),
  );
  const withRate = (count: number): string => `${count} (${(count / seconds).toFixed(0)} per second)`;
  console.log(`hosts: ${withRate(hosts)}; writes: ${withRate(site.churn.writes)}; VMs with an agent: ${vms}`);
  console.log(`highest resident memory of a node: ${site.peakMib.toFixed(0)} MiB`);
  for (const [error, count] of errors) console.log(`${count} times: ${error}`);
  if (errors.size > 0 || site.peakMib > RECOMMENDED_MIB || !trends.every(({ isLevel }) => isLevel))
    process.exitCode = 1;
}

await main();
