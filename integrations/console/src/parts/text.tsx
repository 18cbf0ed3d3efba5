import { canonicalPath } from '@metad/kv-store/internal/portable';
import type { ManagedHost } from '@metad/metad-api/client';
import { conditionLabel, vmNameOf } from '../../../operator-shared/src/hosts/conditions.ts';
import { ago, plural, printable } from '../../../operator-shared/src/text.ts';
import { LINKS } from '../state/route.ts';
import { mayAccess } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { Secret } from './secret.tsx';

// Names, values and reports come from users and guests. Control and bidi characters in them could make one text look
// like another. So such untrusted text is shown through this file, which makes those characters visible.

const MAX_UNBROKEN_CHARACTERS = 24;
const MAX_LINE_CHARACTERS = 300;
const MAX_BLOCK_CHARACTERS = 200_000;
/** The browser's layout gets slow with more lines. */
const MAX_BLOCK_LINES = 5000;

/** Like `printable`, but keeps line breaks and tabs. */
export function printableLines(text: string): string {
  return text.replace(/[^\n\t]+/g, printable);
}

/** Makes untrusted text safe to show, and cuts it after `max` characters. */
export function shortened(text: string, max = MAX_LINE_CHARACTERS): string {
  return text.length > max ? `${printable(text.slice(0, max))}…` : printable(text);
}

/** Shows a space at the end of a text, which is otherwise invisible, like a control character. */
export function withFinalSpaceShown(text: string): string {
  return text.replace(/\s$/, (space) => `\\u{${space.charCodeAt(0).toString(16)}}`);
}

/** Untrusted text on one line, optionally as a link. */
export function Text({ of, link }: { readonly of: string; readonly link?: string | undefined }) {
  const text = withFinalSpaceShown(shortened(of));
  const style = text.length <= MAX_UNBROKEN_CHARACTERS ? 'mono short' : 'mono';
  const shown = of === '' ? <span class="muted">(empty)</span> : <bdi class={style}>{text}</bdi>;
  return link === undefined ? shown : <a href={link}>{shown}</a>;
}

/** A value of the data on one line. It can be masked. */
export function Value({ of }: { readonly of: string }) {
  return (
    <Secret of={of}>
      <Text of={of} />
    </Secret>
  );
}

/** A value or a file with its line breaks. It can be masked. */
export function Block({ of, label }: { readonly of: string; readonly label: string }) {
  const shown = of.slice(0, MAX_BLOCK_CHARACTERS).split('\n', MAX_BLOCK_LINES).join('\n');
  const left = of.length - shown.length;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <section class="block" aria-label={label} tabIndex={0}>
      <Secret of={of}>
        <pre>{printableLines(shown)}</pre>
        {of === '' && <p class="muted">(empty)</p>}
        {left > 0 && (
          <p class="muted">… and {plural(left, 'more character')}. Use metadctl to see the full text.</p>
        )}
      </Secret>
    </section>
  );
}

/** A link to a path on the page Data. It is plain text if the token may not read the path. */
export function DataLink({ path, text = path }: { readonly path: string; readonly text?: string }) {
  const mayRead = mayAccess(useSession().scopes, 'read', canonicalPath(path));
  return <Text of={text} link={mayRead ? LINKS.data(path) : undefined} />;
}

export function ProfileLinks({ of }: { readonly of: readonly string[] }) {
  return of.map((name, i) => (
    <span key={name} class="profile">
      {i > 0 && ', '}
      <Text of={name} link={LINKS.profile(name)} />
    </span>
  ));
}

/** Says that a host is enrolled, with the name and the condition of its VM. It shows nothing for other hosts. */
export function EnrolledLabel({ of: host }: { readonly of: ManagedHost }) {
  const [name, { condition }] = [vmNameOf(host), host];
  if (name === undefined) return null;
  return (
    <div class="muted">
      enrolled
      {name !== '' && (
        <>
          : <Text of={name} />
        </>
      )}
      {condition && condition.code !== 'running' && ` (${conditionLabel(condition)})`}
    </div>
  );
}

export function GatewayLink({ name }: { readonly name: string }) {
  return <Text of={name} link={LINKS.gateway(name)} />;
}

/** Sorts paths and names with their numbers in numeric order: `/list/9` comes before `/list/10`. */
export const comparePaths = new Intl.Collator('en', { numeric: true }).compare;

export function Time({ iso }: { readonly iso: string }) {
  return <time dateTime={iso}>{`${iso.slice(0, 10)} ${iso.slice(11, 19)} UTC`}</time>;
}

export function Ago({ iso }: { readonly iso: string }) {
  return (
    <time dateTime={iso} title={iso}>
      {ago(iso)}
    </time>
  );
}

/** The link to a host, or else to an address, or else to the page of ranges. */
export function MachineLink({
  of: { host, address, range },
}: {
  readonly of: Readonly<Record<'host' | 'address' | 'range', string | null>>;
}) {
  const link = host !== null ? LINKS.host(host) : address !== null ? LINKS.client(address) : LINKS.networks;
  return (
    <a href={link}>
      <bdi>{shortened(host ?? address ?? range ?? '')}</bdi>
    </a>
  );
}
