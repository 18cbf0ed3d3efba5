import type {
  MetadManageClient,
  PreviewOptions,
  WriteOptions,
  WritePreview,
  WriteResult,
} from '@metad/metad-api/client';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { type BatchPlan, unplannedDifferences } from '../../../operator-shared/src/previews.ts';
import { Effects } from '../delivery/effects.tsx';
import { WriteImpact } from '../delivery/write-impact.tsx';
import { Check } from '../parts/controls.tsx';
import { Differences } from '../parts/differences.tsx';
import { Dialog } from '../parts/layout.tsx';
import { Failure, Loaded, Warnings } from '../parts/notice.tsx';
import { isKind, useSession } from '../state/session.ts';
import { NO_QUORUM } from '../state/use-change.ts';
import { ONCE, useRead } from '../state/use-read.ts';
import { useWrite } from '../state/use-write.ts';
import { EXPOSE_LABEL, hasRemedy, warningsIn } from '../state/wording.ts';

/** The plan of a write that a batch can't contain, such as the settings of a network. */
interface SinglePlan extends Omit<BatchPlan, 'batch'> {
  readonly preview: (options: PreviewOptions) => Promise<WritePreview>;
  readonly send: (options: WriteOptions) => Promise<WriteResult>;
}

/** A write that is ready to be sent, with the differences that it will make. */
export type Plan = (BatchPlan | SinglePlan) & {
  /** Describes each change by a colleague that the write would replace. The user must agree to that. */
  readonly conflicts?: readonly string[];
};

/** What a plan needs to read the present state. */
export interface PlanContext {
  readonly client: MetadManageClient;
  readonly signal: AbortSignal;
  /** Set once the user has agreed that a host or a profile passes its data to another tenant. */
  readonly takeData?: true | undefined;
}

/** The refusals that the user can override, each with the label of its checkbox. */
const CONSENTS = [
  ['takeData', 'Hand over the data and boot files of the previous tenant'],
  ['exposeTenant', EXPOSE_LABEL],
] as const;

export interface ReviewProps {
  readonly title: string;
  /** The label of the button that writes, and the start of the message after the write. */
  readonly words: readonly [action: string, done: string];
  /** Whether the write removes something. Its button is then styled as dangerous. */
  readonly isRemoval?: boolean;
  /** Reads the present state, and plans the write. The write must have conditions that fail if that state changes. */
  readonly plan: (context: PlanContext) => Promise<Plan>;
  /**
   * The values of those inputs in `children` on which the plan depends. When this text changes, the plan is computed
   * again.
   */
  readonly choices?: string;
  /** More inputs to show in the dialog, such as a checkbox. */
  readonly children?: ComponentChildren;
  /** Called after a successful write. */
  readonly onDone: (result: WriteResult) => void;
  readonly onClose: () => void;
}

/**
 * The dialog that confirms a form's write, like metadctl's `--dry-run`. A form yields only what the user has changed,
 * and `plan` applies that to the present state. The dialog shows the cluster's preview of the plan: its changes,
 * warnings and refusals. Then it sends exactly that plan.
 */
export function Review({
  title,
  words,
  isRemoval,
  plan,
  choices = '',
  children,
  onDone,
  onClose,
}: ReviewProps) {
  const { client, contact } = useSession();
  // Counts the clicks on "Review again". Each click computes a new plan.
  const [round, setRound] = useState(0);
  const inputs = `${round} ${choices}`;
  // For each consent, the inputs for which the user has given it.
  const [consents, setConsents] = useState({ takeData: '', exposeTenant: '' });
  const takeData = consents.takeData === inputs || undefined;
  const expose = consents.exposeTenant === inputs || undefined;
  const key = `${takeData} ${expose} ${inputs}`;
  const planned = useRead(key, ({ signal }) => previewPlan(plan, { client, signal, takeData }, expose), ONCE);
  const write = useWrite(key);
  // The consent is for one plan only.
  const [agreedKey, setAgreedKey] = useState('');
  const replacesTheirs = Boolean(planned.value?.conflicts.length);
  const send = async () => {
    const result = planned.value && (await write.send(words[1], planned.value.send));
    if (result) onDone(result);
  };
  const reviewAgain = (): void => {
    write.clear();
    setRound(round + 1);
  };
  const failure = write.error ?? planned.error;
  const hasConflict = isKind(failure, 'preconditionFailed');
  const offered = CONSENTS.filter(([name]) => consents[name] === inputs || hasRemedy(failure, name));
  const action = hasConflict ? (
    <button type="button" class="primary" onClick={reviewAgain}>
      Review again
    </button>
  ) : (
    <button
      type="button"
      class={isRemoval ? 'danger' : 'primary'}
      disabled={write.isBusy || !planned.value?.differences.length || (replacesTheirs && agreedKey !== key)}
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
          {offered.map(([name, label]) => (
            <Check
              key={name}
              label={label}
              checked={consents[name] === inputs}
              onChange={(checked) => {
                write.clear();
                setConsents({ ...consents, [name]: checked ? inputs : '' });
              }}
            />
          ))}
          {replacesTheirs && (
            <Check
              label="Replace the other person's change"
              checked={agreedKey === key}
              onChange={(checked) => setAgreedKey(checked ? key : '')}
            />
          )}
          <Failure error={write.error} />
        </>
      }
    >
      <Loaded read={contact === 'alone' ? { ...planned, error: NO_QUORUM } : planned}>
        {({ differences, conflicts, warnings, preview }) => (
          <>
            {differences.length === 0 ? (
              <p>Nothing changes.</p>
            ) : (
              <WriteImpact preview={preview} differences={differences} />
            )}
            <Warnings of={[...warnings, ...conflicts]} />
            <Effects of={preview} />
            <Differences of={differences} first={20} />
          </>
        )}
      </Loaded>
    </Dialog>
  );
}

/**
 * Computes the plan, and lets the cluster try it in a dry run. Adds the changes and warnings that only the cluster
 * knows.
 */
async function previewPlan(planOf: ReviewProps['plan'], context: PlanContext, expose: true | undefined) {
  const { client, signal } = context;
  const plan = await planOf(context);
  const preview = await ('batch' in plan
    ? client.dryRun.batch({ ...plan.batch, expose }, { signal, reach: true })
    : plan.preview({ signal, reach: true }));
  const listed = new Set(plan.differences.map(({ place }) => place));
  return {
    differences: [...plan.differences, ...unplannedDifferences(listed, preview)],
    warnings: [
      ...new Set([...(plan.warnings ?? []), ...warningsIn(preview)]),
      ...(preview.truncated ? ['This write has more changes than the preview lists.'] : []),
    ],
    conflicts: plan.conflicts ?? [],
    preview,
    send:
      'batch' in plan
        ? (options: WriteOptions) => client.batch({ ...plan.batch, expose }, options)
        : plan.send,
  };
}
