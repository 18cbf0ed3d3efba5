import { MetadError, type UnresponsiveNode } from '@metad/metad-api/client';
import type { ComponentChildren } from 'preact';
import { plural } from '../../../operator-shared/src/text.ts';
import type { Read } from '../state/use-read.ts';
import { errorText } from '../state/wording.ts';
import { Icon, type IconName } from './icon.tsx';
import { Secret } from './secret.tsx';
import { shortened } from './text.tsx';

const MAX_REASONS = 3;
const MAX_MESSAGE_CHARACTERS = 1000;

interface Message {
  readonly title: string;
  readonly children?: ComponentChildren;
}

/** A coloured message box. Screen readers announce it. */
export function Notice({ tone, title, children }: Message & { readonly tone: 'info' | 'warn' | 'bad' }) {
  return (
    <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
      <Icon name={tone === 'info' ? 'info' : 'warning'} />
      <div>
        <strong>{title}</strong>
        {children}
      </div>
    </div>
  );
}

/** Stands in for content that is missing, and says what to do. */
export function Empty({ icon, title, children }: Message & { readonly icon: IconName }) {
  return (
    <div class="empty">
      <Icon name={icon} />
      <strong>{title}</strong>
      {children}
    </div>
  );
}

/** Stands in for content that the token may not see. `needs` lists the missing scopes. */
export function Forbidden({ needs }: { readonly needs: string }) {
  return (
    <Empty icon="lock" title="Your token is not allowed to see this">
      <p>
        This needs {needs}. Sign in with another token, or ask an administrator for one from{' '}
        <code>metadctl token</code>.
      </p>
    </Empty>
  );
}

const ADVICE: Readonly<Record<MetadError['kind'], readonly [title: string, advice: string]>> = {
  unavailable: [
    'The cluster is not available',
    'Check the connection to the node, and that it has a quorum.',
  ],
  unknownOutcome: [
    'No response arrived',
    'The change may have been applied. It is safe to try again, because the change is applied only once.',
  ],
  forbidden: [
    'The node refuses this request',
    'Your token may be missing a scope. If you use a proxy, check that it forwards the Host header.',
  ],
  preconditionFailed: [
    'Somebody else has changed this in the meantime',
    'Your change was not applied. Review the current state, and try again.',
  ],
  invalid: ['The node does not accept this request', ''],
  notFound: ['Not found', ''],
  keyReused: ['The node does not accept this request', 'Try again.'],
  stateFull: ['The cluster has reached its storage limit', 'Delete data, or raise max_state_size.'],
  gone: ['That version is no longer kept', 'A backup may still have it.'],
};

const EARLIER_ATTEMPT =
  'An earlier attempt got no response, so the change may have been applied. Check before you repeat it.';

export function asSentence(text: string): string {
  return shortened(/[.!?]$/.test(text) ? text : `${text}.`, MAX_MESSAGE_CHARACTERS);
}

export function messageOf(error: unknown): string {
  return asSentence(errorText(error));
}

function adviceFor(error: unknown): readonly [title: string, advice: string] {
  if (!(error instanceof MetadError)) return ['The operation failed', ''];
  const [title, advice] = ADVICE[error.kind];
  return [title, error.mayHaveApplied && error.kind !== 'unknownOutcome' ? EARLIER_ATTEMPT : advice];
}

/** Shows an error with advice for its kind. It shows nothing if `error` is null or undefined. */
export function Failure({ error }: { readonly error: unknown }) {
  if (error === null || error === undefined) return null;
  const [title, advice] = adviceFor(error);
  return (
    <Notice tone="bad" title={title}>
      <p>{messageOf(error)}</p>
      {advice !== '' && <p>{advice}</p>}
    </Notice>
  );
}

/** Shows the cluster's warnings. They may quote boot files, so they are masked whenever values are. */
export function Warnings({ of, title }: { readonly of: readonly string[]; readonly title?: string }) {
  if (of.length === 0) return null;
  return (
    <Notice tone="warn" title={title ?? plural(of.length, 'warning')}>
      <Secret of={of.join()}>
        {of.map((warning) => (
          <p key={warning}>{asSentence(warning)}</p>
        ))}
      </Secret>
    </Notice>
  );
}

/**
 * Warns that these members of the cluster did not respond to the node's query, so the guests' requests in their logs
 * are missing from the page.
 */
export function UnreachableNodes({ of }: { readonly of: readonly UnresponsiveNode[] }) {
  if (of.length === 0) return null;
  const nodes = shortened(of.map(({ node }) => node).join(', '));
  return (
    <Notice
      tone="warn"
      title={`No response from ${of.length === 1 ? 'node' : 'nodes'} ${nodes}. Requests that guests sent there are missing from this page.`}
    >
      {of.slice(0, MAX_REASONS).map(({ node, reason }) => (
        <p key={node}>
          Node {node}: {shortened(reason)}.
        </p>
      ))}
    </Notice>
  );
}

export function Loading() {
  return (
    <p class="loading" role="status">
      Loading…
    </p>
  );
}

/** Shows the value of a read, or why there is none. */
export function Loaded<T>({
  read,
  children,
}: {
  readonly read: Read<T>;
  readonly children: (value: T) => ComponentChildren;
}) {
  if (read.value !== undefined) return <>{children(read.value)}</>;
  return read.error === undefined ? <Loading /> : <Failure error={read.error} />;
}
