import { MetadClient } from '@metad/metad-api/client';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { printedChanges } from '../../integrations/metadctl/src/framework/format-differences.ts';
import { type Difference, differencesIn } from '../../integrations/operator-shared/src/differences.ts';
import type { ChangePage } from '../../packages/metad-api/src/client/documents.ts';
import { listening } from '../../packages/metad-api/test/support/listening.ts';
import { waitFor } from '../harness/wait-for.ts';
import { isLong, seeds } from '../runner/effort.ts';
import { expectMoved, GUARDED_VALUE, look, Restrictions, Secrets, type Sight } from './oracles.ts';
import { type Command, commands, GUARDED, IPS, NETWORKS, openings } from './random-commands.ts';
import { headersOf, InProcessSite, warningsIn } from './site.ts';

// Two tenants' operators and a DHCP hook run random commands. After each: its dry run has foretold it, no secret or guarded
// value has reached a machine without a warning, and every watching client has what a plain read gives.

const SEEDS = seeds(Number(process.env.OPERATOR_SEEDS ?? (isLong ? 200 : 12)));
const STEPS = 30;

/** A typed client for each IP address, which follows `/self`. */
async function watchAll(site: InProcessSite): Promise<() => Promise<void>> {
  const { port } = await listening(site.node.apps.metadataListener);
  const watchers = IPS.map((address) => {
    const client = new MetadClient({ endpoints: [`http://127.0.0.1:${port}`], headers: headersOf(address) });
    const watcher = { address, client, value: undefined as unknown };
    const stopping = new AbortController();
    const ended = (async () => {
      for await (const state of client.watch('/self', { signal: stopping.signal, waitSeconds: 600 }))
        watcher.value = state.found ? state.value : null;
    })().catch((error: unknown) => expect(error).toBe(stopping.signal.reason));
    onTestFinished(async () => {
      stopping.abort();
      await ended;
      client.close();
    });
    return watcher;
  });
  return async () => {
    for (const watcher of watchers) {
      const state = await watcher.client.get('/self');
      const value = state.found ? state.value : null;
      await waitFor(() => expect(watcher.value, `missed: ${watcher.address}`).toEqual(value), {
        interval: 1,
      });
    }
  };
}

class Model {
  readonly #site: InProcessSite;
  readonly #secrets = new Secrets();
  readonly #restrictions = new Restrictions();
  readonly #paths = new Map<string, string>();
  /** The last addresses of each host. */
  readonly #leased = new Map<string, readonly string[]>();
  #sight: Sight = { hosts: [], texts: new Map() };
  #count = 0;

  constructor(site: InProcessSite) {
    this.#site = site;
  }

  /** Returns the undo that the command suggests. */
  async run(command: Command): Promise<string | null> {
    const secret = `secret-${this.#count++}`;
    const line = this.#fill(command, secret);
    const [verb = '', subject = '', name = ''] = line.split(' ');
    if (verb === 'erase') {
      await this.#site.node.write('POST', '/v1/erase', { path: subject });
      this.#secrets.noteErase(subject, this.#paths);
      return null;
    }
    const version = this.#site.version;
    const { code, warnings, changes } = await this.#foretellAndRun(line);
    const sight = await look(this.#site);
    const peerName = /peer=\/nodes\/(\w+)/.exec(line)?.[1] ?? '';
    const hadPeer = this.#sight.hosts.some(
      (one) => one.name !== peerName && JSON.stringify(one).includes(`"/nodes/${peerName}"`),
    );
    if (code === 0 && line.includes('--address')) expectMoved(this.#leased.get(name), sight, name);
    // An address that an undo takes away was never the host's last one.
    if (code === 0 && verb === 'undo')
      for (const { name, addresses } of this.#sight.hosts)
        if (addresses.length > 0) this.#leased.delete(name);
    for (const { name, addresses } of sight.hosts)
      if (addresses.length > 0) this.#leased.set(name, addresses);
    for (const one of this.#leased.keys())
      if (!sight.hosts.some((host) => host.name === one)) this.#leased.delete(one);
    this.#sight = sight;
    const host = sight.hosts.find(
      (one) => one.name === (subject.split('/')[2] ?? name) || one.addresses.includes(name),
    );
    if (code === 0 && host !== undefined && /SECRET|FILES/.test(command) && !subject.startsWith('/roles'))
      this.#secrets.add(secret, host);
    if (verb === 'put') this.#paths.set(secret, subject);
    if (code === 0 && /--expose|--take-data/.test(line))
      this.#secrets.noteExposure(verb === 'undo' ? undefined : [host?.name ?? name, peerName]);
    this.#secrets.noteChanges(changes);
    if (code === 0 && host !== undefined && line.includes('--forbid'))
      this.#restrictions.noteForbid(sight, host, name === host.name ? null : name);
    for (const warning of warnings) {
      this.#secrets.noteWarning(warning);
      this.#restrictions.noteWarning(warning, sight);
    }
    const peer = sight.hosts.find((one) => one.name === peerName && !one.tenant && !hadPeer);
    this.#secrets.check(sight, { subject: host, peer });
    this.#restrictions.check(sight);
    return this.#site.version > version && verb !== 'undo' ? `undo ${this.#site.version} --yes` : null;
  }

  /** It must work, and every machine must read what it read before. */
  async undoAtOnce(command: Command): Promise<void> {
    const before = await look(this.#site);
    const undo = await this.run(command);
    if (undo === null) return;
    const version = this.#site.version;
    await this.run(undo);
    expect(this.#site.version, `undo refused: ${undo}`).toBe(version + 1);
    expect(this.#sight, `undo differs: ${undo}`).toEqual(before);
  }

  #fill(command: Command, secret: string): string {
    const site = this.#site;
    return command
      .replace('SECRET', secret)
      .replace('FILES', () =>
        site.folderWith('user-data', this.#count % 2 === 0 ? `#!/bin/sh\n${secret}` : secret),
      )
      .replace(/BACK:(\d)/, (_, count) => String(Math.max(6, site.version - Number(count))))
      .replace(
        /HAS:(\w+)/,
        (_, name) => this.#sight.hosts.find((one) => one.name === name)?.addresses.at(-1) ?? '10.0.0.9',
      )
      .replace(/FILE:(\S+)/, (_, json) => site.fileWith(JSON.parse(json)));
  }

  async #foretellAndRun(line: string) {
    const site = this.#site;
    const from = site.version;
    const foretold = resultOf(await site.run(`${line} -o json --dry-run`));
    expect(site.version, 'preview wrote').toBe(from);
    const real = resultOf(await site.run(`${line} -o json`));
    // `bind` and `release` read nothing, so only their dry runs list changes.
    expect(foretold, 'preview differs').toEqual({ changes: foretold.changes, ...real });
    const changes: readonly Difference[] = foretold.changes ?? [];
    const happened = await site.manage(`/v1/diff?from=${from}`);
    const followed: ChangePage = await site.manage(`/v1/changes?from=${from}`);
    expect(
      followed.changes.flatMap(({ changed }) => changed),
      'a follower lacks changes',
    ).toEqual(expect.arrayContaining(happened.changes));
    const rows = changes.filter(({ place }) => /^(\/\S*$|(mapping|rules) of \d)/.test(place));
    expect(sorted(rows), 'preview lacks changes').toEqual(
      sorted(printedChanges(differencesIn(happened.changes))),
    );
    return { ...real, changes };
  }
}

function resultOf({ code, output }: { readonly code: number | null; readonly output: string }) {
  // A real write never looks for these.
  const warnings = warningsIn(output).filter((one) => !/ would be refused[: ]| has no data$/.test(one));
  if (code !== 0) return { code, warnings };
  const { changes } = JSON.parse(output.slice(output.search(/^\{/m)));
  return {
    code,
    warnings,
    ...(changes && { changes }),
  };
}

function sorted<Item extends { readonly place: string }>(items: readonly Item[]): Item[] {
  return items.toSorted((a, b) => a.place.localeCompare(b.place));
}

test.for(SEEDS)(
  'no missed change, no crossed secret, no surprise after a preview (seed %i)',
  async (seed) => {
    const site = await InProcessSite.open();
    site.addGateway(...NETWORKS);
    await site.must(`put ${GUARDED} ${GUARDED_VALUE}`);
    const [model, expectCurrent] = [new Model(site), await watchAll(site)];
    const story: Command[] = [];
    const steps = [
      ...(await fc.sample(fc.noBias(fc.tuple(openings, fc.constant(1))), { seed, numRuns: 1 })),
      ...(await fc.sample(fc.noBias(fc.tuple(commands, fc.nat(4))), { seed, numRuns: STEPS })),
    ];
    try {
      for (const [group, dice] of steps) {
        for (const command of group) {
          const isUndone =
            dice <= (command.includes('--take-over') ? 2 : 0) &&
            group.length === 1 &&
            !command.startsWith('erase');
          story.push(isUndone ? `${command}; and its undo` : command);
          await (isUndone ? model.undoAtOnce(command) : model.run(command));
          await expectCurrent();
        }
      }
    } catch (error) {
      if (error instanceof Error) error.message += `\nafter:\n  ${story.join('\n  ')}`;
      throw error;
    }
  },
);
