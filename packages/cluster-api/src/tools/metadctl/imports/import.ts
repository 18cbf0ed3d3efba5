import { readUserText } from '../../../common/files/user-file.ts';
import { plural } from '../../shared/text.ts';
import { apply } from '../apply/apply.ts';
import { makePlan } from '../apply/plan.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { withoutLastBreak } from '../framework/document-file.ts';
import { formatDifferences } from '../framework/format-differences.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { WriteFlags } from '../framework/write.ts';
import { EtcdClient } from './etcd-client.ts';
import { grpcDownloaderFor } from './etcd-grpc.ts';
import { readConsul } from './from-consul.ts';
import { readEtcd } from './from-etcd.ts';
import { readMetad } from './from-metad.ts';
import { downloaderFor, type SourceTlsFlags } from './http-client.ts';
import { ImportBuffer } from './import-buffer.ts';

export interface ImportFlags extends WriteFlags, SourceTlsFlags {
  readonly max_value_size?: number;
  readonly network?: string;
  readonly prefix?: string;
  readonly group?: ReadonlyMap<string, string>;
  readonly source_user?: string;
  readonly source_password_file?: string;
}

export type Source =
  { readonly type: 'metad' | 'etcd'; readonly url: URL } | { readonly type: 'consul'; readonly file: string };

const MAX_SHOWN = 20;

/** Reads the source, applies it, and compares every value afterwards. The source is never written to. */
export async function importFrom(source: Source, flags: ImportFlags, session: ManageSession): Promise<void> {
  const buffer = new ImportBuffer(flags.max_value_size);
  await load(source, buffer, flags, session.signal);
  const desired = buffer.finish();
  if (desired.isEmpty) {
    desired.warnings.forEach(session.warn);
    throw new CommandError('the source has nothing to import', EXIT.notFound);
  }
  if (!(await apply(desired, flags, session))) return;
  const { parts } = await makePlan(desired, { prune: [], takesOver: false }, session);
  const differences = parts.flatMap((part) => part.differences);
  if (differences.length > 0)
    throw new CommandError(
      `after the import, the cluster differs from the source:\n${formatDifferences(differences.slice(0, MAX_SHOWN))}`,
      EXIT.conflict,
    );
  if (session.output !== 'table') return;
  const { data, addresses, warnings } = desired;
  const compared = `${plural(data.values.size, 'value')} and ${plural(addresses.size, 'address', 'addresses')}`;
  session.print(`Compared ${compared} with the source: all are equal.`);
  if (warnings.length > 0) session.print(`Check the ${plural(warnings.length, 'warning')} above.`);
}

async function load(
  source: Source,
  buffer: ImportBuffer,
  flags: ImportFlags,
  signal: AbortSignal,
): Promise<void> {
  if (source.type === 'consul') return readConsul(source.file, buffer);
  const download = downloaderFor(source.url, flags, signal);
  if (source.type === 'metad') return readMetad(download, buffer, flags.network ?? 'default');
  const { prefix = '/', group: groups = new Map(), source_user: name, source_password_file: file } = flags;
  if ((name === undefined) !== (file === undefined))
    throw new CommandError('--source-user and --source-password-file must be used together', EXIT.usage);
  const login =
    name === undefined || file === undefined
      ? null
      : { name, password: withoutLastBreak(readUserText(file)) };
  const grpc = grpcDownloaderFor(source.url, flags, signal);
  return readEtcd(await EtcdClient.open({ gateway: download, grpc }, login), buffer, { prefix, groups });
}
