import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { usageError } from '../framework/command-error.ts';

/**
 * Chooses the address at which other machines will reach this one: that on the interface of the default route, else that
 * on the bridge, else the only one. Throws a CommandError if the operator must choose.
 */
export function findOwnAddress(bridge: string | undefined): string {
  const all = Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) =>
    addresses
      .filter(({ internal, address }) => !internal && !/^(fe80:|169\.254\.)/.test(address))
      .map(({ address, family }) => ({ name, address, family })),
  );
  const candidates = all.some(({ family }) => family === 'IPv4')
    ? all.filter(({ family }) => family === 'IPv4')
    : all;
  for (const preferred of [defaultInterface(), bridge]) {
    const found = candidates.find(({ name }) => name === preferred);
    if (found !== undefined) return found.address;
  }
  const [only, other] = candidates;
  if (only !== undefined && other === undefined) return only.address;
  const list = candidates.map(({ address }) => address).join(', ') || 'no address that others can reach';
  throw usageError(`this machine has ${list}; choose the node's address with --address`);
}

/** Unlike `networkInterfaces`, this includes those that are down or have no address. */
export function interfaceNames(): string[] {
  return readFileSync('/proc/net/dev', 'utf8').match(/(?<=^ *)[^\s:|]+(?=:)/gm) ?? [];
}

function defaultInterface(): string | undefined {
  // The columns are interface, destination, gateway, flags, two counters, metric and mask. The lowest metric comes first.
  return /^(\S+)\t0{8}(?:\t\S+){5}\t0{8}\t/m.exec(readFileSync('/proc/net/route', 'utf8'))?.[1];
}
