// The entry `/internal/portable`: the rules for paths, clients and grants that the console needs too. They run in a browser.

export * from './client.ts';
export * from './grant.ts';
export * from './mac-address.ts';
export * from './path.ts';
