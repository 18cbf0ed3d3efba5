import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { read } from '../../manual/markdown.ts';

// test/system/examples.test.ts runs the page in Chromium.

test('the page opens a new EventSource only after the browser has closed the old one', () => {
  const sources: Source[] = [];
  class Source extends EventTarget {
    static readonly CLOSED = 2;
    readonly url: string;
    readyState = 0;
    constructor(url: string) {
      super();
      this.url = url;
      sources.push(this);
    }
  }
  const elements: Record<string, { textContent?: string }> = { release: {}, connection: {} };
  runInNewContext(/<script>(.*)<\/script>/s.exec(read('examples/browser-page/index.html'))?.[1] ?? '', {
    EventSource: Source,
    document: { getElementById: (id: string) => elements[id] },
    setTimeout: (run: () => void) => run(),
  });
  const emit = (event: Event) => sources.at(-1)?.dispatchEvent(event);
  emit(new MessageEvent('state', { data: '"1.0"', lastEventId: '7' }));
  emit(new Event('error'));
  expect([sources.length, elements.connection?.textContent]).toEqual([
    1,
    expect.stringContaining('out of date'),
  ]);
  for (const source of sources) source.readyState = Source.CLOSED;
  emit(new Event('error'));
  expect(sources.map(({ url }) => new URL(url).search)).toEqual(['', '?last_event_id=7']);
  emit(new MessageEvent('state', { data: '"2.0"', lastEventId: '8' }));
  expect(elements.release?.textContent).toBe('2.0');
});
