import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { type Session, useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { MAX_SAMPLES, ratesOf, SAMPLE_MS, type Sample, sampleOf } from './samples.ts';

const HEIGHT = 64;
const MIN_SPAN_SECONDS = 30;

/** A node keeps no past metrics. The console collects them, and keeps them while another page is open. */
const collected = new WeakMap<Session, readonly Sample[]>();

export function Charts({ node }: { readonly node: number }) {
  const { client, session } = useSession();
  const { value: samples = [] } = useRead(
    'metrics',
    async ({ signal }) => {
      const sample = sampleOf(await client.cluster.metrics({ signal }), Date.now() / 1000);
      const all = [...(collected.get(session) ?? []), sample].slice(-MAX_SAMPLES);
      collected.set(session, all);
      return all;
    },
    { everyMs: SAMPLE_MS },
  );
  const times = samples.map(({ seconds }) => seconds);
  return (
    <div class="charts">
      <Chart title="Reads/s" scope={`node ${node}`} times={times} values={ratesOf(samples, 'reads')} />
      <Chart title="Writes/s" scope="cluster" times={times} values={ratesOf(samples, 'writes')} />
      <Chart title="Waits" scope={`node ${node}`} times={times} values={samples.map(({ waits }) => waits)} />
    </div>
  );
}

interface Series {
  readonly title: string;
  readonly scope: string;
  readonly times: number[];
  readonly values: (number | null)[];
}

function Chart({ title, scope, times, values }: Series) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  useLayoutEffect(() => {
    const element = box.current;
    if (element === null) return undefined;
    const chart = new uPlot(optionsFor(element, setPointed), [[], []], element);
    const resizing = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT }));
    resizing.observe(element);
    plot.current = chart;
    return () => {
      resizing.disconnect();
      chart.destroy();
    };
  }, []);
  useLayoutEffect(() => plot.current?.setData([times, values]), [times.at(-1)]);
  const value = values.at(pointed ?? -1) ?? null;
  const ago = Math.round((times.at(-1) ?? 0) - (times.at(pointed ?? -1) ?? 0));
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
  // A canvas knows no style sheet, so the colour is read for each drawing.
  const colour = () => getComputedStyle(element).color;
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [4, 0, 1, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
    axes: [{ show: false }, { show: false }],
    scales: {
      x: { time: false, range: (_, min, max) => [Math.min(min, max - MIN_SPAN_SECONDS), max] },
      y: { range: (_, _min, max) => [0, Math.max(max, 1)] },
    },
    series: [
      {},
      { stroke: colour, fill: () => colour().replace(')', ', 0.12)'), width: 1.5, points: { show: false } },
    ],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
  };
}
