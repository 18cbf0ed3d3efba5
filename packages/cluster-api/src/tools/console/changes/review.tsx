import type {
  MetadManageClient,
  PreviewOptions,
  WriteOptions,
  WritePreview,
  WriteResult,
} from '@metad/metad-api/client';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { type BatchPlan, unplanned } from '../../shared/previews.ts';
import { Effects } from '../delivery/effects.tsx';
import { Size } from '../delivery/write-impact.tsx';
import { Differences } from '../parts/differences.tsx';
import { Dialog } from '../parts/layout.tsx';
import { Failure, Loaded, Warnings } from '../parts/notice.tsx';
import { isKind, useSession } from '../state/session.ts';
import { ONCE, useRead } from '../state/use-read.ts';
import { useWrite } from '../state/use-write.ts';
import { warningsIn } from '../state/wording.ts';

/** A write that a batch can't contain. */
interface SinglePlan extends Omit<BatchPlan, 'batch'> {
  readonly preview: (options: PreviewOptions) => Promise<WritePreview | null>;
  readonly send: (options: WriteOptions) => Promise<WriteResult>;
}

export type Plan = BatchPlan | SinglePlan;

/** What a plan needs to read the present state. */
export interface Planning {
  readonly client: MetadManageClient;
  readonly signal: AbortSignal;
}

interface Props {
  readonly title: string;
  /** The text of the button, and that of the message afterwards. */
  readonly words: readonly [action: string, done: string];
  readonly isRemoval?: boolean;
  /** The write must have conditions that hold while the state that it has read is unchanged. */
  readonly plan: (planning: Planning) => Promise<Plan>;
  /** Names the choices among the children on which the plan depends. */
  readonly choices?: string;
  readonly children?: ComponentChildren;
  readonly onDone: () => void;
  readonly onClose: () => void;
}

/** Like metadctl's `--dry-run`: shows a plan with the cluster's own changes, warnings and refusals. Then it writes exactly that plan. */
export function Review({ title, words, isRemoval, plan, choices = '', children, onDone, onClose }: Props) {
  const { client } = useSession();
  const [round, setRound] = useState(0);
  const key = `${round} ${choices}`;
  const read = useRead(key, ({ signal }) => tryPlan(plan, { client, signal }), ONCE);
  const write = useWrite(key);
  const send = async () => {
    if (read.value !== undefined && (await write.send(words[1], read.value.send))) onDone();
  };
  const again = (): void => {
    write.clear();
    setRound(round + 1);
  };
  const isOvertaken = isKind(write.error ?? read.error, 'preconditionFailed');
  const action = isOvertaken ? (
    <button type="button" class="primary" onClick={again}>
      Review again
    </button>
  ) : (
    <button
      type="button"
      class={isRemoval ? 'danger' : 'primary'}
      disabled={write.isBusy || !read.value?.differences.length}
      onClick={() => void send()}
    >
      {words[0]}
    </button>
  );
  return (
    <Dialog
      title={title}
      onClose={onClose}
      actions={action}
      choices={
        <>
          {children}
          <Failure error={write.error} />
        </>
      }
    >
      <Loaded read={read}>
        {({ differences, warnings, preview }) => (
          <>
            {differences.length === 0 ? (
              <p>Nothing changes.</p>
            ) : (
              <Size preview={preview} differences={differences} />
            )}
            <Warnings of={warnings} />
            <Effects of={preview} />
            <Differences of={differences} first={20} />
          </>
        )}
      </Loaded>
    </Dialog>
  );
}

async function tryPlan(planOf: Props['plan'], planning: Planning) {
  const { client, signal } = planning;
  const plan = await planOf(planning);
  const preview = await ('batch' in plan
    ? client.dryRun.batch(plan.batch, { signal, reach: true })
    : plan.preview({ signal, reach: true }));
  const places = new Set(plan.differences.map(({ place }) => place));
  return {
    differences: [...plan.differences, ...(preview === null ? [] : unplanned(places, preview))],
    warnings: [
      ...new Set([...(plan.warnings ?? []), ...warningsIn(preview)]),
      ...(preview?.truncated ? ['This has more changes than the preview lists.'] : []),
      ...(preview?.undo === false ? ['This is too large to be undone.'] : []),
    ],
    preview,
    send: 'batch' in plan ? (options: WriteOptions) => client.batch(plan.batch, options) : plan.send,
  };
}
