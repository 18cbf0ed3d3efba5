import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { type Session, useSession } from '../state/session.ts';
import { onThemeChange } from '../state/theme.ts';
import { useRead } from '../state/use-read.ts';
import { MAX_SAMPLES, ratesOf, SAMPLE_MS, type Sample, sampleOf, withGaps } from './metric-samples.ts';

const HEIGHT = 104;
const SHORT = new Intl.NumberFormat('en', { notation: 'compact' });
const MIN_SPAN_SECONDS = 30;

/** A node keeps no past metrics. The console collects them, and keeps them while another page is open. */
const collected = new WeakMap<Session, readonly Sample[]>();

/**
 * Charts of reads, writes and waiting requests, such as long polls. `node` is the id of the node that serves the
 * console.
 */
export function Charts({ node }: { readonly node: number }) {
  const { client, session } = useSession();
  const { value: samples = [] } = useRead(
    'metrics',
    async ({ signal }) => {
      const sample = sampleOf(await client.cluster.metrics({ signal }), Date.now() / 1000);
      const all = [...(collected.get(session) ?? []), sample].slice(-MAX_SAMPLES);
      collected.set(session, all);
      return withGaps(all);
    },
    { everyMs: SAMPLE_MS },
  );
  const times = samples.map(({ seconds }) => seconds);
  return (
    <div class="charts">
      <Chart title="Reads/s" scope={`node ${node}`} times={times} values={ratesOf(samples, 'reads')} />
      <Chart title="Writes/s" scope="cluster" times={times} values={ratesOf(samples, 'writes')} />
      <Chart
        title="Watches"
        scope={`node ${node}`}
        times={times}
        values={samples.map(({ waits }) => waits)}
      />
    </div>
  );
}

interface Series {
  readonly title: string;
  /** Whose numbers these are: one node or the cluster. */
  readonly scope: string;
  /** In seconds, one for each value. */
  readonly times: number[];
  readonly values: (number | null)[];
}

function Chart({ title, scope, times, values }: Series) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [hoveredIndex, setHoveredIndex] = useState<number | null>(null);
  useLayoutEffect(() => {
    const element = box.current;
    if (element === null) return undefined;
    const chart = new uPlot(optionsFor(element, setHoveredIndex), [[], []], element);
    const resizing = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT }));
    resizing.observe(element);
    const stopRedrawing = onThemeChange(() => chart.redraw(false));
    plot.current = chart;
    return () => {
      stopRedrawing();
      resizing.disconnect();
      chart.destroy();
    };
  }, []);
  useLayoutEffect(
    () => plot.current?.setData([times.map((time) => time - (times.at(-1) ?? 0)), values]),
    [times.at(-1)],
  );
  const value = values.at(hoveredIndex ?? -1) ?? null;
  const ago = Math.round((times.at(-1) ?? 0) - (times.at(hoveredIndex ?? -1) ?? 0));
  return (
    <figure class="card chart">
      <figcaption>
        <span>
          {title} <span class="muted">· {ago > 0 ? `${ago} s ago` : scope}</span>
        </span>
        <strong>{value?.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 }) ?? '–'}</strong>
      </figcaption>
      <div ref={box} class="plot" aria-hidden="true" />
    </figure>
  );
}

function optionsFor(element: HTMLElement, onPoint: (index: number | null) => void): uPlot.Options {
  // CSS can't style a canvas, so each drawing reads its colours from the element (`.plot` in styles/pages.css): `color`
  // for the line, `caret-color` for the labels, and `border-bottom-color` for the grid.
  const colour = () => getComputedStyle(element).color;
  const axis: uPlot.Axis = {
    stroke: () => getComputedStyle(element).caretColor,
    font: `11px ${getComputedStyle(element).fontFamily}`,
    gap: 4,
    ticks: { show: false },
    grid: { stroke: () => getComputedStyle(element).borderBottomColor, width: 1 },
  };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [8, 12, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
    axes: [
      {
        ...axis,
        size: 24,
        gap: 9,
        space: 48,
        incrs: [10, 15, 30, 60, 120, 300],
        values: (_, ticks) => ticks.map(ageText),
      },
      { ...axis, size: 34, space: 24, values: (_, ticks) => ticks.map((tick) => SHORT.format(tick)) },
    ],
    scales: {
      x: { time: false, range: (_, min) => [Math.min(min, -MIN_SPAN_SECONDS), 0] },
      y: { range: (_, _min, max) => uPlot.rangeNum(0, Math.max(max, 1), 0.1, true) },
    },
    series: [
      {},
      { stroke: colour, fill: () => colour().replace(')', ', 0.12)'), width: 1.5, points: { show: false } },
    ],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
  };
}

/** Labels a tick of the x axis. `seconds` is 0 at the newest sample, and negative before it. */
function ageText(seconds: number): string {
  if (seconds === 0) return 'now';
  return seconds % 60 === 0 ? `−${-seconds / 60} min` : `−${-seconds} s`;
}
