import type { Reach } from '@metad/metad-api/client';

function counted(count: number, noun: string, nouns = `${noun}s`): string {
  return `${count.toLocaleString('en')} ${count === 1 ? noun : nouns}`;
}

/** A sentence on the machines that a write reaches. */
export function describeReach({ hosts, addresses, ranges, exact }: Reach): string {
  const parts = [
    counted(hosts, 'host'),
    ...(addresses > 0 ? [counted(addresses, 'address without a host', 'addresses without a host')] : []),
    ...(ranges > 0 ? [counted(ranges, 'range')] : []),
  ];
  return `This reaches ${exact ? '' : 'about '}${new Intl.ListFormat('en').format(parts)}.`;
}

/** For a plan of several writes, which may or may not reach the same hosts. */
export function joinReach(one: Reach | undefined, other: Reach | undefined): Reach | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  const most = (name: 'hosts' | 'addresses' | 'ranges') => Math.max(one[name], other[name]);
  return { hosts: most('hosts'), addresses: most('addresses'), ranges: most('ranges'), exact: false };
}
