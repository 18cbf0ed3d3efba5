import { ROOT } from '@metad/kv-store/internal/portable';
import { type HistoryEntry, MetadError, type WriteOptions } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { describeChangedBranches } from '../../../operator-shared/src/differences.ts';
import { mayHaveApplied } from '../../../operator-shared/src/error-texts.ts';
import {
  addressesOf,
  undoAsShown,
  undoDifferences,
  unrestoredWarnings,
} from '../../../operator-shared/src/previews.ts';
import { Effects } from '../delivery/effects.tsx';
import { WriteImpact } from '../delivery/write-impact.tsx';
import { Check } from '../parts/controls.tsx';
import { Differences } from '../parts/differences.tsx';
import { Dialog } from '../parts/layout.tsx';
import { Failure, Loaded, messageOf, Notice, Warnings } from '../parts/notice.tsx';
import { mayAccess, maySeeHosts } from '../state/scopes.ts';
import { isKind, useSession } from '../state/session.ts';
import { NO_QUORUM } from '../state/use-change.ts';
import { ONCE, useRead } from '../state/use-read.ts';
import { useWrite } from '../state/use-write.ts';
import { warningsIn } from '../state/wording.ts';
import { describeVersion } from './describe-version.ts';
import { readEntry } from './read-history.ts';

/** The options of an undo that override a refusal of the node, with their labels. */
const OVERRIDES = [
  ['overwrite', 'Overwrite later changes of the same paths'],
  ['expose', 'Restore the data even if newer rules or mappings expose it to other hosts'],
] as const;

/** Previews the undo of a version, and sends it. If a later change conflicts with the undo, it offers the overrides. */
export function UndoDialog({
  entry: listed,
  onClose,
}: {
  readonly entry: HistoryEntry;
  readonly onClose: () => void;
}) {
  const { client, scopes, contact } = useSession();
  const { version } = listed;
  const [overrides, setOverrides] = useState<{ overwrite?: boolean; expose?: boolean }>({});
  // Counts the reviews that a colleague's write has outdated.
  const [round, setRound] = useState(0);
  const read = useRead(
    JSON.stringify([version, overrides, round]),
    async (options) => {
      // The history of a path lists only a part of a version, but an undo reverses all of it.
      const entry = (await readEntry(client, version, options)) ?? listed;
      try {
        return {
          entry,
          preview: await client.dryRun.undo(version, {
            ...options,
            ...overrides,
            reach: maySeeHosts(scopes),
          }),
          refusal: null,
        };
      } catch (refusal) {
        if (isKind(refusal, 'unavailable')) throw refusal;
        return { entry, preview: null, refusal };
      }
    },
    // The user agrees to overwrite the changes that the dialog shows, so they must not be replaced unnoticed.
    overrides.overwrite ? ONCE : { isCostly: true },
  );
  const refusal = read.value?.refusal ?? null;
  const write = useWrite([version, overrides]);
  const sendIfAsShown = async (options: WriteOptions) => {
    try {
      return await undoAsShown(client, version, read.value?.preview ?? null, { ...options, ...overrides });
    } catch (error) {
      if (!overrides.overwrite || !isKind(error, 'preconditionFailed')) throw error;
      setRound(round + 1);
      throw new MetadError(
        'preconditionFailed',
        'The undo would now overwrite other changes, which are shown above',
        {
          mayHaveApplied: mayHaveApplied(write.error) || mayHaveApplied(error),
        },
      );
    }
  };
  const undo = async () => {
    if (await write.send(`Undid version ${version}`, sendIfAsShown)) onClose();
  };
  const offersOverrides =
    isKind(refusal ?? write.error, 'preconditionFailed') || Object.keys(overrides).length > 0;
  return (
    <Dialog
      title={`Undo version ${version}?`}
      onClose={onClose}
      choices={
        <>
          {refusal === null && <Failure error={write.error} />}
          {offersOverrides &&
            OVERRIDES.map(([name, text]) => (
              <Check
                key={name}
                label={text}
                checked={overrides[name] ?? false}
                onChange={(checked) => setOverrides({ ...overrides, [name]: checked })}
              />
            ))}
        </>
      }
      actions={
        <button
          type="button"
          class="primary"
          disabled={write.isBusy || read.value === undefined || refusal !== null}
          onClick={() => void undo()}
        >
          Undo
        </button>
      }
    >
      <Loaded read={contact === 'alone' ? { ...read, error: NO_QUORUM } : read}>
        {({ entry, preview }) => {
          if (isKind(refusal, 'preconditionFailed'))
            return (
              <Notice tone="warn" title="A later change conflicts with this undo">
                <p>{messageOf(refusal)}</p>
              </Notice>
            );
          if (refusal !== null) return <Failure error={refusal} />;
          const changes = undoDifferences(entry, preview);
          return (
            <>
              <WriteImpact preview={preview} differences={changes ?? []} />
              <p>
                This reverts the following change: <bdi>{describeVersion(entry)}</bdi>.
              </p>
              {countChanges(entry) > countChanges(listed) && (
                <Notice
                  tone="warn"
                  title="This version changed more than the list shows. The undo reverts the whole version."
                />
              )}
              <Warnings of={[...warningsIn(preview), ...unrestoredWarnings(entry, preview)]} />
              <Effects of={preview} />
              {changes === null ? (
                <p>This restores too many values to list{describeChangedBranches(entry)}.</p>
              ) : (
                <Differences of={changes} first={20} />
              )}
            </>
          );
        }}
      </Loaded>
      {!mayAccess(scopes, 'read', ROOT) && (
        <p class="muted">The version may also have changed paths that your token can't read.</p>
      )}
    </Dialog>
  );
}

/**
 * Counts the changes of a version. Infinite if they were too large to be kept. The mappings and rules of a changed
 * host are part of that host's change.
 */
function countChanges({ changed, records = [] }: HistoryEntry): number {
  if (changed === null) return Number.POSITIVE_INFINITY;
  const hosts = records.filter(({ kind }) => kind === 'host');
  const addresses = new Set(hosts.flatMap(({ before, after }) => [before, after].flatMap(addressesOf)));
  const others = changed.filter(
    ({ kind, path }) => kind === 'data' || !addresses.has(path.split('/').find(Boolean) ?? ''),
  );
  return others.length + records.length;
}
