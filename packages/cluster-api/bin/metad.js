#!/usr/bin/env node
// SIGHUP asks for a reload, and must not end a node that still loads its code. That node reads its settings afterwards anyway.
process.on('SIGHUP', () => undefined);
// The node logs and ignores SIGUSR2 once it has loaded its code.
process.on('SIGUSR2', () => undefined);

const { run } = await import('./run.js');
await run('metad');
