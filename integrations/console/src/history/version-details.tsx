import { fileOwnerOf } from '@metad/kv-store/internal/vm/host-model';
import type {
  BootFile,
  HistoryEntry,
  JsonValue,
  MetadManageClient,
  RecordChange,
} from '@metad/metad-api/client';
import { bootFileSubject } from '../../../operator-shared/src/differences.ts';
import { readStoredFile } from '../../../operator-shared/src/hosts/stored-files.ts';
import { MAX_FILE_CHARACTERS, textIn } from '../parts/boot-text.ts';
import { Differences, type LinkedDifference } from '../parts/differences.tsx';
import { linkOfOwner } from '../state/route.ts';
import { maySeeHosts } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { ONCE, type ReadOptions, useRead } from '../state/use-read.ts';
import { linkedDifferences } from './read-history.ts';

const FIRST_DIFFERENCES = { brief: 10, whole: 20 };
/** The most boot files whose text is shown. Each takes two searches of the history. */
const MAX_FILES = 5;

/**
 * The differences of a version. A boot file, such as a host's `user-data`, shows its text where that is still kept, and
 * else its size and hash.
 */
export function VersionDetails({
  entry,
  isBrief,
}: {
  readonly entry: HistoryEntry;
  readonly isBrief: boolean;
}) {
  const { client, scopes } = useSession();
  const { records = [] } = entry;
  const files = records.filter(({ kind }) => kind === 'file').slice(0, MAX_FILES);
  const { value: texts = new Map<string, LinkedDifference>() } = useRead(
    JSON.stringify(files),
    async (options) => {
      const found = new Map<string, LinkedDifference>();
      for (const file of files) {
        const [owner, name] = ownerAndFileOf(file);
        const [from, to] = await Promise.all([
          readText(client, file, 'before', options),
          readText(client, file, 'after', options),
        ]);
        const link = maySeeHosts(scopes) ? linkOfOwner(owner) : undefined;
        if (from !== undefined && to !== undefined)
          found.set(file.path, { ...bootFileSubject(owner, name), from, to, link });
      }
      return found;
    },
    ONCE,
  );
  const others = records.filter(({ kind, path }) => kind !== 'file' || !texts.has(path));
  return (
    <Differences
      of={[...texts.values(), ...linkedDifferences({ ...entry, records: others }, scopes)]}
      first={FIRST_DIFFERENCES[isBrief ? 'brief' : 'whole']}
      isBrief={isBrief}
    />
  );
}

function ownerAndFileOf({ path }: RecordChange): [owner: string, file: BootFile] {
  const owner = fileOwnerOf(path);
  return [owner, path.slice(owner.length + 1) as BootFile];
}

/**
 * Reads the text of a boot file before or after a change. Null: there was no file. Undefined: the file is no longer
 * kept, too large, or not text.
 */
async function readText(
  client: MetadManageClient,
  record: RecordChange,
  side: 'before' | 'after',
  options: ReadOptions,
): Promise<string | null | undefined> {
  const described: JsonValue | undefined = record[side];
  if (described === null) return null;
  const { size, sha256 } = Object(described);
  if (typeof sha256 !== 'string' || size > MAX_FILE_CHARACTERS) return undefined;
  const stored = await readStoredFile(client, ...ownerAndFileOf(record), { ...options, sha256 });
  return stored.found ? (textIn(stored.value) ?? undefined) : undefined;
}
