import { isAtOrBelow, parentOf } from '@metad/kv-store/internal/portable';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { branchesAbove } from '../../../operator-shared/src/files/tree.ts';
import { Icon } from '../parts/icon.tsx';
import { Failure } from '../parts/notice.tsx';
import { shortened } from '../parts/text.tsx';
import { LINKS, navigate } from '../state/route.ts';
import { useSession } from '../state/session.ts';
import { take, useRead } from '../state/use-read.ts';
import { type Listing, MAX_NAMES, PAGE_NAMES, type Row, rowsOf } from './tree-rows.ts';
import { useVirtualList } from './use-virtual-list.ts';

/** Must equal the height of a row in the style sheet. */
const ROW_PIXELS = 28;
const NOTHING: ReadonlyMap<string, Listing> = new Map();

/** The open branches, and how many names each shows. */
type OpenBranches = ReadonlyMap<string, number>;

/** Reads the names in the visible open branches. Opening a branch does not read the other branches again. */
function useListings(roots: readonly string[], open: OpenBranches) {
  const { client } = useSession();
  const known = useRef(NOTHING);
  const isShown = (path: string): boolean =>
    open.has(path) && (roots.includes(path) || (path !== '/' && isShown(parentOf(path) ?? '/')));
  const wanted = [...open].filter(([path]) => isShown(path));
  return useRead(
    JSON.stringify(wanted),
    async (options) => {
      const { version } = client;
      const read = async ([path, limit]: [string, number]): Promise<[string, Listing]> => {
        const last = known.current.get(path);
        if (last?.version === version && last.limit === limit) return [path, last];
        return [path, { names: await take(client.data.names(path, options), limit), limit, version }];
      };
      known.current = new Map(await Promise.all(wanted.map(read)));
      return known.current;
    },
    { keepsLast: true },
  );
}

/**
 * The tree of the data, which reads each branch when it is opened. The keyboard follows the tree pattern of WAI-ARIA.
 * The selection follows the focus, so the panel beside the tree shows the focused path.
 */
export function Tree({ roots, selected }: { readonly roots: readonly string[]; readonly selected: string }) {
  const opened = (paths: Iterable<string>): OpenBranches =>
    new Map([...paths].map((path) => [path, PAGE_NAMES]));
  const [open, setOpen] = useState(() => opened([...roots, ...branchesAbove([selected]), selected]));
  useLayoutEffect(
    () => setOpen((last) => new Map([...opened(branchesAbove([selected])), ...last])),
    [selected],
  );
  const { value: listings = NOTHING, error, isOutdated } = useListings(roots, open);
  const rows = useMemo(
    () => rowsOf(roots, { open, listings, selected }),
    [roots.join('\n'), open, listings, selected],
  );
  const scroller = useRef<HTMLDivElement>(null);
  const list = useVirtualList(scroller, { count: rows.length, rowPixels: ROW_PIXELS });
  const selectedIndex = rows.findIndex(({ type, path }) => type !== 'more' && path === selected);
  useLayoutEffect(() => {
    if (selectedIndex >= 0) list.scrollToIndex(selectedIndex);
  }, [selected, selectedIndex >= 0]);

  // Opens a branch with this many names. Null closes it.
  const setNameLimit = (path: string, limit: number | null): void =>
    setOpen(
      (last) =>
        new Map(limit === null ? [...last].filter(([other]) => other !== path) : [...last, [path, limit]]),
    );
  const showMore = (path: string): void =>
    setNameLimit(path, Math.min((listings.get(path)?.limit ?? 0) + PAGE_NAMES, MAX_NAMES));
  const toggle = ({ type, path, isOpen }: Row): void => {
    if (type === 'branch') setNameLimit(path, isOpen ? null : PAGE_NAMES);
  };
  const click = (row: Row, isChevron: boolean): void => {
    if (row.type === 'more') {
      showMore(row.path);
      return;
    }
    // A click on a name selects and opens it, and closes it only if it was selected already. A click on the chevron
    // moves the selection only if it closes a branch that contains the selected path.
    if (isChevron || !row.isOpen || row.path === selected) toggle(row);
    if (!isChevron || (row.isOpen && isAtOrBelow(selected, row.path))) navigate(LINKS.data(row.path));
  };
  // A row of the type `more` can't be selected. Moving down onto it reads more names, if the branch may show more.
  // Otherwise the selection goes to a row next to it.
  const selectRow = (to: number, direction: 1 | -1 = 1): void => {
    const row = rows[Math.min(Math.max(to, 0), rows.length - 1)];
    if (row === undefined) return;
    if (row.type !== 'more') navigate(LINKS.data(row.path), { replace: true });
    else if (direction === 1 && (open.get(row.path) ?? 0) < MAX_NAMES) showMore(row.path);
    else selectRow(rows.indexOf(row) + (direction === 1 && row !== rows.at(-1) ? 1 : -1), -1);
  };
  const row = rows[selectedIndex];
  const keys: Readonly<Record<string, () => void>> = {
    ArrowDown: () => selectRow(selectedIndex + 1),
    ArrowUp: () => selectRow(selectedIndex - 1, -1),
    PageDown: () => selectRow(selectedIndex + 20),
    PageUp: () => selectRow(selectedIndex - 20, -1),
    Home: () => selectRow(0),
    End: () => selectRow(rows.length - 1, -1),
    Enter: () => row && toggle(row),
    ArrowRight: () => row && (row.isOpen ? selectRow(selectedIndex + 1) : toggle(row)),
    ArrowLeft: () =>
      row &&
      (row.isOpen
        ? toggle(row)
        : selectRow(rows.findLastIndex(({ level }, i) => i < selectedIndex && level < row.level))),
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const action = keys[event.key];
    if (action === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    action();
  };
  const inView = list.getVirtualItems();
  return (
    <>
      <Failure error={listings === NOTHING ? error : null} />
      <div
        ref={scroller}
        class="tree"
        role="tree"
        aria-label="Data"
        aria-busy={isOutdated}
        aria-activedescendant={
          inView.some(({ index }) => index === selectedIndex) ? `row-${selectedIndex}` : undefined
        }
        tabIndex={0}
        onKeyDown={onKeyDown}
      >
        <div style={{ height: `${list.getTotalSize()}px` }}>
          {inView.map(({ index, start }) => {
            const one = rows[index];
            return (
              one && (
                <Item
                  key={`${one.type} ${one.path}`}
                  row={one}
                  index={index}
                  top={start}
                  isSelected={index === selectedIndex}
                  onClick={click}
                />
              )
            );
          })}
        </div>
      </div>
    </>
  );
}

function Item({
  row,
  index,
  top,
  isSelected,
  onClick,
}: {
  readonly row: Row;
  readonly index: number;
  readonly top: number;
  readonly isSelected: boolean;
  readonly onClick: (row: Row, isChevron: boolean) => void;
}) {
  const { type, name, level, isOpen } = row;
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents lint/a11y/useFocusableInteractive: the tree has the focus, and takes the keys
    <div
      id={`row-${index}`}
      role="treeitem"
      class={`item-${type}`}
      aria-level={level}
      aria-selected={isSelected}
      aria-expanded={type === 'branch' ? isOpen : undefined}
      style={{ top: `${top}px`, paddingLeft: `${level * 14 - 8}px` }}
      onClick={({ target }) =>
        onClick(row, type === 'branch' && target instanceof Element && target.closest('.twist') !== null)
      }
    >
      <span class="twist">{type === 'branch' && <Icon name="chevron" />}</span>
      {type !== 'more' && <Icon name={type} />}
      <bdi>{shortened(name)}</bdi>
    </div>
  );
}
