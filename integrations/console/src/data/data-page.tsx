import { useEffect, useState } from 'preact/hooks';
import { SearchBox } from '../parts/controls.tsx';
import { PageHead } from '../parts/layout.tsx';
import { LINKS, navigate } from '../state/route.ts';
import { pathsOf } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { PathPanel } from './path-panel.tsx';
import { Matches, useSearch } from './search.tsx';
import { Tree } from './tree.tsx';

/** The page Data: the tree or the search results, and beside them the panel of the selected `path`. */
export function DataPage({ path }: { readonly path: string }) {
  const roots = pathsOf(useSession().scopes, 'read');
  // The query is not in the URL, because people also search for secrets.
  const [typed, setTyped] = useState('');
  const query = typed.trim();
  const search = useSearch(query, roots);
  // Enter opens the first match, but may be pressed before any match arrives. `toOpen` holds the query for which Enter
  // was pressed.
  const [toOpen, setToOpen] = useState<string | null>(null);
  const first = search.matches[0]?.[0];
  useEffect(() => {
    if (toOpen !== query || first === undefined) return;
    setToOpen(null);
    navigate(LINKS.data(first));
  }, [toOpen, first]);
  return (
    <>
      <PageHead title="Data" />
      <div class="explorer">
        <div class="card finder">
          <div class="toolbar">
            <SearchBox
              label="Search data"
              placeholder="Name, value or /path"
              value={typed}
              onInput={setTyped}
              onEnter={() => setToOpen(query)}
            />
          </div>
          {query === '' ? (
            <Tree roots={roots} selected={path} />
          ) : (
            <Matches search={search} selected={path} />
          )}
        </div>
        <PathPanel path={path} />
      </div>
    </>
  );
}
