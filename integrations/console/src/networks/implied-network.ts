// A form that the user opens from the list of one network adds its range or addresses to that network.

/** Adds the network to an address or a range that was typed without `@NETWORK`. */
export function inImpliedNetwork(typed: string, network = ''): string {
  return typed === '' || typed.includes('@') || !isNamed(network) ? typed : `${typed}@${network}`;
}

/** The sentence that a field's hint needs about `inImpliedNetwork`. Null if that function changes nothing. */
export function impliedNetworkHint(network = ''): string | null {
  return isNamed(network) ? `Unless you write @NETWORK, the network is ${network}.` : null;
}

function isNamed(network: string): boolean {
  return network !== '' && network !== 'default';
}
