import { elementScroll, observeElementOffset, observeElementRect, Virtualizer } from '@tanstack/virtual-core';
import type { RefObject } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

/** Tells which rows of a long list are in view, so that only those are rendered. All rows have the same height. */
export function useVirtualList(
  scroller: RefObject<HTMLElement | null>,
  { count, rowPixels }: { readonly count: number; readonly rowPixels: number },
): Virtualizer<HTMLElement, Element> {
  const [, render] = useState({});
  const options = {
    count,
    overscan: 12,
    estimateSize: () => rowPixels,
    getScrollElement: () => scroller.current,
    scrollToFn: elementScroll,
    observeElementRect,
    observeElementOffset,
    onChange: () => render({}),
  };
  const [list] = useState(() => new Virtualizer<HTMLElement, Element>(options));
  list.setOptions(options);
  // The library's adapters for other frameworks call the same two methods.
  useLayoutEffect(() => list._didMount(), []);
  useLayoutEffect(() => list._willUpdate());
  return list;
}
