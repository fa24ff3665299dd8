/** A time series on a canvas. Without `format` it has no axes, and fits into a row. */

import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import Plot from 'uplot';

import type { Point } from '../../dashboard/key-listing.ts';
import { timeText } from '../draw/format.ts';
import { useSize } from '../draw/use-size.ts';

export interface ChartProps {
  readonly points: readonly Point[];
  readonly format?: (value: number) => string;
  /** Puts the ticks at powers of two, where sizes have round labels. */
  readonly isBinary?: boolean | undefined;
}

/** The line breaks if nothing was measured for this long. */
const GAP_MS = 10_000;
const MIN_SPAN_MS = 30_000;
/** A chart in a row has no scale, so a single job must not fill it. */
const MIN_ROW_RANGE = 10;
const POWERS_OF_TWO = Array.from({ length: 48 }, (_, power) => 2 ** power);

export function Chart({ points, format, isBinary }: ChartProps): JSX.Element {
  const { ref, size } = useSize<HTMLDivElement>();
  const plot = useRef<Plot>(null);
  useEffect(() => {
    // A canvas cannot use CSS variables, so each drawing reads the theme's colours from the element.
    const style = getComputedStyle(ref.current!);
    const axis = {
      show: format !== undefined,
      stroke: () => style.color,
      font: '11px system-ui, sans-serif',
      ticks: { show: false },
    };
    const grid = { stroke: () => style.borderColor, width: 1 };
    const options: Plot.Options = {
      ...size,
      ms: 1,
      padding: [format ? 8 : 2, format ? 24 : 0, 1, 0],
      legend: { show: false },
      cursor: { show: false },
      scales: {
        x: { range: (_plot, min, max) => [Math.min(min, max - MIN_SPAN_MS), max] },
        y: {
          range: (_plot, _min, max) => [0, Math.max(max * 1.15, format ? 0 : MIN_ROW_RANGE) || 1],
        },
      },
      axes: [
        {
          ...axis,
          size: 22,
          space: 80,
          grid: { show: false },
          values: (_plot, all) => all.map(timeText),
        },
        {
          ...axis,
          size: 60,
          grid,
          ...(isBinary && { incrs: POWERS_OF_TWO }),
          values: (_plot, all) => all.map(format!),
        },
      ],
      series: [
        {},
        { stroke: () => style.stroke, fill: () => style.fill, width: 2, points: { show: false } },
      ],
    };
    plot.current = new Plot(options, [[], []], ref.current!);
    return () => plot.current?.destroy();
  }, [ref, size, format, isBinary]);
  useEffect(() => {
    const values = points.map(([atMs, value], at) =>
      atMs - (points[at - 1]?.[0] ?? atMs) > GAP_MS ? null : value,
    );
    plot.current?.setData([points.map(([atMs]) => atMs), values]);
  });
  return <div class="chart" ref={ref} aria-hidden="true" />;
}
