/**
 * Combines both directions of a link into the state that is drawn. The table shows how each `kind`
 * of link looks:
 *
 * | kind   | drawn as                                                 |
 * |--------|----------------------------------------------------------|
 * | works  | a line, with moving dots while entries are replicated    |
 * | cut    | two stubs with ✕ in the gap                              |
 * | oneWay | half a line with an arrowhead, and a red stub            |
 * | faulty | a dashed line with a label such as "50 ms" or "5 %"      |
 * | off    | a dotted line: a node is down, or there is no connection |
 */

import type { ClusterOverview, LinkOverview } from '../state/api-types.ts';
import { countText } from './format.ts';

export interface LinkView {
  /** The smaller of the two node ids. */
  readonly a: number;
  readonly b: number;
  readonly kind: 'works' | 'cut' | 'oneWay' | 'faulty' | 'off';
  /** For a `oneWay` link, the node that still receives messages. */
  readonly arrivesAt: number | undefined;
  readonly chip: string | undefined;
}

type Fault = NonNullable<LinkOverview['fault']>;

export function linkViews(overview: ClusterOverview): readonly LinkView[] {
  return overview.links
    .filter(({ from, to }) => from < to)
    .flatMap((forth) => {
      const back = overview.links.find(({ from, to }) => from === forth.to && to === forth.from);
      return back === undefined ? [] : [viewOf(overview, forth, back)];
    });
}

function viewOf(overview: ClusterOverview, forth: LinkOverview, back: LinkOverview): LinkView {
  const { from: a, to: b } = forth;
  const plain = { a, b, arrivesAt: undefined, chip: undefined };
  const isDown = (pid: number) => overview.nodes.find((node) => node.pid === pid)?.state === 'down';
  if (isDown(a) || isDown(b)) return { ...plain, kind: 'off' };
  const [isForthCut, isBackCut] = [forth, back].map(({ fault }) => fault?.isCut === true);
  if (isForthCut && isBackCut) return { ...plain, kind: 'cut' };
  if (isForthCut) return { ...plain, kind: 'oneWay', arrivesAt: a };
  if (isBackCut) return { ...plain, kind: 'oneWay', arrivesAt: b };
  const chip = chipOf(forth.fault, back.fault);
  if (chip !== undefined) return { ...plain, kind: 'faulty', chip };
  const works = [forth, back].every(({ state }) => state === 'works');
  return { ...plain, kind: works ? 'works' : 'off' };
}

function chipOf(forth: Fault | undefined, back: Fault | undefined): string | undefined {
  const texts = [forth, back].flatMap((fault) => (fault === undefined ? [] : faultText(fault)));
  const [text] = texts;
  if (text === undefined) return undefined;
  return texts.length === 2 ? text : `${text} one way`;
}

/** Describes the first fault of a link in a few characters. The selection card has the details. */
export function faultText(fault: Fault): string {
  const { delayMs, jitterMs, dropProbability, duplicateProbability, bytesPerSecond } = fault;
  const percent = (part: number) => `${Number((part * 100).toPrecision(2))} %`;
  if (fault.isCut) return 'cut';
  if (delayMs > 0) return `${delayMs} ms`;
  if (dropProbability > 0) return percent(dropProbability);
  if (bytesPerSecond !== undefined) return `${countText(bytesPerSecond / 1024)} KiB/s`;
  if (jitterMs > 0) return `± ${jitterMs} ms`;
  return duplicateProbability > 0 ? 'duplicates' : 'reorders';
}

/** Describes a link for screen readers. */
export function describeLink({ a, b, kind, arrivesAt, chip }: LinkView): string {
  const link = `link ${a}-${b}`;
  switch (kind) {
    case 'works':
      return `${link}, works`;
    case 'cut':
      return `${link}, cut`;
    case 'oneWay':
      return `${link}, works only towards node ${arrivesAt}`;
    case 'faulty':
      return `${link}, slow or lossy: ${chip}`;
    case 'off':
      return `${link}, no connection`;
  }
}
