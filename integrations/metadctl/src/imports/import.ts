import { readUserText } from '@metad/cluster-api/internal';
import { DEFAULT_NETWORK, ROOT } from '@metad/kv-store/internal';
import { NO_GRANT } from '../../../operator-shared/src/grant.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { commonBranches } from '../apply/actual-state.ts';
import { apply } from '../apply/apply.ts';
import { makePlan } from '../apply/plan.ts';
import type { DesiredState } from '../desired-state/desired-state.ts';
import { conflict, notFound, usageError } from '../framework/command-error.ts';
import { withoutLastBreak } from '../framework/document-file.ts';
import { formatDifferences } from '../framework/format-differences.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { WriteFlags } from '../framework/write.ts';
import { EtcdClient } from './etcd-client.ts';
import { grpcDownloaderFor } from './etcd-grpc.ts';
import { type Extras, findExtras, type ImportScope } from './extras.ts';
import { readConsul } from './from-consul.ts';
import { readEtcd } from './from-etcd.ts';
import { readMetad } from './from-metad.ts';
import { downloaderFor, type SourceTlsFlags } from './http-client.ts';
import { ImportBuffer } from './import-buffer.ts';

export interface ImportFlags extends WriteFlags, SourceTlsFlags {
  readonly max_value_size?: number;
  readonly prune?: true;
  readonly merge?: true;
  readonly network?: string;
  readonly prefix?: string;
  readonly group?: ReadonlyMap<string, string>;
  readonly source_user?: string;
  readonly source_password_file?: string;
}

export type Source =
  { readonly type: 'metad' | 'etcd'; readonly url: URL } | { readonly type: 'consul'; readonly file: string };

const MAX_SHOWN = 20;
const MAX_EXAMPLES = 5;

/** Reads the source, applies it, and compares every value afterwards. The source is never written to. */
export async function importFrom(source: Source, flags: ImportFlags, session: ManageSession): Promise<void> {
  const buffer = new ImportBuffer(flags.max_value_size);
  await load(source, buffer, flags, session.signal);
  const desired = buffer.finish();
  if (desired.isEmpty) {
    desired.warnings.forEach(session.warn);
    throw notFound('the source has nothing to import');
  }
  const { data, addresses, warnings } = desired;
  const compared = countsOf(data.values.size, addresses.size);
  const scope = scopeOf(source, desired, flags);
  if (!flags.merge) {
    const extras = await findExtras(desired, scope, session);
    if (!flags.prune) refuseExtras(extras);
    for (const address of extras.addresses) addresses.set(address, NO_GRANT);
  }
  const prune = flags.prune ? scope.roots : [];
  if (!(await apply(desired, { ...flags, prune }, session))) return;
  const { parts } = await makePlan(desired, { prune, takesOver: false }, session);
  const differences = parts.flatMap((part) => part.differences);
  if (differences.length > 0)
    throw conflict(
      `after the import, the cluster differs from the source:\n${formatDifferences(differences.slice(0, MAX_SHOWN))}`,
    );
  if (session.output !== 'table') return;
  session.print(
    flags.merge
      ? `The cluster has the ${compared} of the source. Its other content was not compared.`
      : `Compared ${compared} with the source: all are equal.`,
  );
  if (warnings.length > 0) session.print(`Check the ${plural(warnings.length, 'warning')} above.`);
}

function countsOf(values: number, addresses: number): string {
  return `${plural(values, 'value')} and ${plural(addresses, 'address', 'addresses')}`;
}

function scopeOf({ type }: Source, { data, addresses }: DesiredState, flags: ImportFlags): ImportScope {
  // An export of Consul may cover only one prefix, and does not record which.
  if (type === 'consul') return { roots: commonBranches(data.values.keys(), 1) ?? [ROOT], hasNetwork: null };
  const named = type === 'metad' ? [flags.network ?? DEFAULT_NETWORK] : [...(flags.group?.values() ?? [])];
  if (named.length > 0) return { roots: [ROOT], hasNetwork: (network) => named.includes(network) };
  // Without --group, all groups are imported. An etcd that has none does not belong to the original Metad.
  return { roots: [ROOT], hasNetwork: addresses.size > 0 ? () => true : null };
}

/** What was deleted from the source since an earlier import would otherwise stay readable. */
function refuseExtras({ paths, addresses }: Extras): void {
  const all = [...addresses, ...paths];
  if (all.length === 0) return;
  const examples = all.slice(0, MAX_EXAMPLES).map(printable).join(', ');
  throw conflict(
    `nothing was imported, because the cluster has ${countsOf(paths.length, addresses.length)} that the source does not have, such as ${examples}; pass --prune to remove them, or --merge to keep them`,
  );
}

async function load(
  source: Source,
  buffer: ImportBuffer,
  flags: ImportFlags,
  signal: AbortSignal,
): Promise<void> {
  if (source.type === 'consul') return readConsul(source.file, buffer);
  const download = downloaderFor(source.url, flags, signal);
  if (source.type === 'metad') return readMetad(download, buffer, flags.network ?? DEFAULT_NETWORK);
  const { prefix = '/', group: groups = new Map(), source_user: name, source_password_file: file } = flags;
  if ((name === undefined) !== (file === undefined))
    throw usageError('--source-user and --source-password-file must be used together');
  const login =
    name === undefined || file === undefined
      ? null
      : { name, password: withoutLastBreak(readUserText(file)) };
  const grpc = grpcDownloaderFor(source.url, flags, signal);
  return readEtcd(await EtcdClient.open({ gateway: download, grpc }, login), buffer, { prefix, groups });
}
