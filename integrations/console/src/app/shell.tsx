import type { ComponentChildren } from 'preact';
import { useEffect, useErrorBoundary, useRef, useState } from 'preact/hooks';
import { printable } from '../../../operator-shared/src/text.ts';
import { OtherConsoles } from '../cluster/other-consoles.tsx';
import { Check, Switch } from '../parts/controls.tsx';
import { Icon } from '../parts/icon.tsx';
import { asSentence, messageOf, Notice } from '../parts/notice.tsx';
import { Secret } from '../parts/secret.tsx';
import { shortened } from '../parts/text.tsx';
import { setMasking, useMasking } from '../state/mask.ts';
import { LINKS, useRoute } from '../state/route.ts';
import { hasScope, maySeeHosts } from '../state/scopes.ts';
import { type Contact, useSession } from '../state/session.ts';
import { applyTheme, storedTheme, THEMES } from '../state/theme.ts';
import { useToast } from '../state/toast.ts';
import { Page, SECTIONS, sectionOf } from './pages.tsx';

const MAX_SCOPE_CHARACTERS = 60;

const CONTACT: Readonly<Record<Contact, string>> = {
  live: 'Live',
  alone: 'No quorum',
  lost: 'Not connected',
};

/** Everything around the page: navigation, the state of the connection, and messages. */
export function Shell({ onSignOut }: { readonly onSignOut: () => void }) {
  const { scopes, contact, version } = useSession();
  const route = useRoute();
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    addEventListener('keydown', focusSearch);
    return () => removeEventListener('keydown', focusSearch);
  }, []);
  useEffect(() => {
    // On a phone, the window scrolls.
    for (const scroller of [main.current, window]) scroller?.scrollTo(0, 0);
  }, [route.type]);
  const current = sectionOf(route, scopes);
  return (
    <div class="shell">
      <header class="side">
        <button type="button" class="skip" onClick={() => main.current?.focus()}>
          Skip to the content
        </button>
        <div class="brand">
          <img src="icon.svg" alt="" />
          metad
        </div>
        <nav aria-label="Sections">
          {SECTIONS.filter(({ isOffered }) => isOffered(scopes)).map((section) => (
            <a key={section.link} href={section.link} aria-current={section === current ? 'page' : undefined}>
              <Icon name={section.icon} />
              {section.title}
            </a>
          ))}
        </nav>
        <p class={`contact ${contact}`}>
          {CONTACT[contact]} <span>version {version}</span>
        </p>
        <Account onSignOut={onSignOut} />
      </header>
      <main ref={main} tabIndex={-1}>
        <ContactNotice contact={contact} />
        {hasScope(scopes, 'metrics') && <OtherConsoles isShown={contact !== 'live'} />}
        <PageErrorBoundary key={current?.title}>
          <Page route={route} />
        </PageErrorBoundary>
        <Toasts />
      </main>
    </div>
  );
}

/** Catches an exception in a page, so that the navigation and the drafts of other pages survive it. */
function PageErrorBoundary({ children }: { readonly children: ComponentChildren }) {
  const [error, retry] = useErrorBoundary((thrown) => console.error(thrown));
  if (error === undefined) return <>{children}</>;
  return (
    <Notice tone="bad" title="The console can't show this page">
      <p>{messageOf(error)} metadctl may still work.</p>
      <button type="button" onClick={retry}>
        Try again
      </button>
    </Notice>
  );
}

/** Lets the key `/` move the focus to the page's search box, unless the user is typing in a field. */
function focusSearch(event: KeyboardEvent): void {
  const isTyping = event.target instanceof Element && event.target.matches('input, textarea, select');
  const search = document.querySelector<HTMLElement>('input[type=search]');
  if (event.key !== '/' || event.ctrlKey || event.metaKey || isTyping || search === null) return;
  event.preventDefault();
  search.focus();
}

/** The foot of the sidebar: the token's name and scopes, sign-out, masking and the theme. */
function Account({ onSignOut }: { readonly onSignOut: () => void }) {
  const { name, scopes, session } = useSession();
  const [theme, setTheme] = useState(storedTheme);
  return (
    <div class="account">
      <p>
        <strong>
          {name === null ? (session.hasToken ? 'Manage token' : 'No token needed') : printable(name)}
        </strong>
        {Object.entries(scopes).map(([scope, limits]) => (
          <span key={scope}>
            {scope} {Array.isArray(limits) && shortened(limits.join(', '), MAX_SCOPE_CHARACTERS)}
          </span>
        ))}
      </p>
      {session.hasToken && (
        <button type="button" onClick={onSignOut}>
          Sign out
        </button>
      )}
      <Check label="Mask values" checked={useMasking()} onChange={setMasking} />
      <Switch
        label="Theme"
        options={THEMES}
        value={theme}
        onChange={(next) => {
          applyTheme(next);
          setTheme(next);
        }}
      />
    </div>
  );
}

/** A banner above every page while the node has no quorum or does not respond. */
function ContactNotice({ contact }: { readonly contact: Contact }) {
  if (contact === 'live') return null;
  return contact === 'alone' ? (
    <Notice tone="warn" title="This node has no quorum">
      <p>
        You are seeing this node's local data, which may be outdated, and nothing can be saved. Start a
        majority of the voters, or open the console of another node.
      </p>
    </Notice>
  ) : (
    <Notice tone="bad" title="This node does not respond">
      <p>
        The console keeps trying, and keeps what you typed. Check the node and your tunnel or proxy, or open
        the console of another node. After a restore of the cluster, reload this page.
      </p>
    </Notice>
  );
}

/** The confirmation of the last write, with its warnings and a link to its rollout. */
function Toasts() {
  const [toast, dismiss] = useToast();
  const { scopes } = useSession();
  return (
    <div class="toasts" role="status">
      {toast && (
        <div class="toast">
          <Icon name={toast.warnings.length > 0 ? 'warning' : 'check'} />
          <div>
            {toast.text}{' '}
            {toast.version !== undefined && maySeeHosts(scopes) && (
              <a href={LINKS.version(toast.version)} onClick={dismiss}>
                Follow its rollout
              </a>
            )}
            {toast.warnings.map((warning) => (
              <p key={warning}>
                Warning: <Secret of={warning}>{asSentence(warning)}</Secret>
              </p>
            ))}
          </div>
          <button type="button" class="quiet" aria-label="Dismiss" onClick={dismiss}>
            <Icon name="close" />
          </button>
        </div>
      )}
    </div>
  );
}
