import { useRef } from 'preact/hooks';
import { useClusterView } from './use-cluster-view.ts';

const REFRESH_MS = 60_000;
const CONSOLE_URL = /^https?:\/\/[\w.:[\]-]+\/console\/$/;
const LOOPBACK = /^\w+:\/\/(?:127\.|localhost:|\[::1\])/;

/**
 * Links to the same page in the consoles of the other members, for when this node fails. The component stays mounted
 * while hidden, because it must learn their addresses while this node still responds. It leaves out invited learners:
 * they are not trusted with the user's token.
 */
export function OtherConsoles({ isShown }: { readonly isShown: boolean }) {
  const { value: view } = useClusterView(REFRESH_MS);
  const known = useRef(new Map<number, string>());
  const others = view?.members.filter(({ id }) => id !== view.asked.id) ?? [];
  for (const { id, status } of others) if (status !== null) known.current.set(id, status.console_url ?? '');
  const links = others
    .map(({ id, address }) => ({ id, address, url: known.current.get(id) ?? '' }))
    .filter(({ url }) => CONSOLE_URL.test(url));
  if (!isShown || links.length === 0) return null;
  return (
    <nav class="card padded row" aria-label="Other consoles">
      Other consoles:
      {links.map(({ id, address, url }) =>
        // This console listens only on the loopback address of another machine. A link would lead to the browser's
        // machine.
        LOOPBACK.test(url) && !LOOPBACK.test(`http://${address}`) ? (
          <span key={id} class="muted">
            node {id} needs a tunnel to {url}
          </span>
        ) : (
          <a key={id} class="button" href={url + location.hash} title={url} target="_blank" rel="noreferrer">
            Node {id}
          </a>
        ),
      )}
    </nav>
  );
}
