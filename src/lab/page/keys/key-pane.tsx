/** One opened key, page by page. The page follows the changes of the key. */

import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';

import type { KeyPage, KeyPageQuery, ValuePreview } from '../../dashboard/key-listing.ts';
import { bytesText, countdownText, dateTimeText, timeText } from '../draw/format.ts';
import { UserText } from '../draw/user-text.tsx';
import { linkTo, parseAddress } from '../state/address.ts';
import type { Server } from '../state/server.ts';
import { useElapsedMs, usePolled, type Polled } from '../state/use-polled.ts';
import { jsonLines } from './json-lines.ts';
import { Pager, Problem } from './parts.tsx';
import { lengthText, Preview } from './previews.tsx';

interface KeyPaneProps {
  readonly server: Server;
  readonly opened: KeyPageQuery;
  readonly onClose: () => void;
}

/** A page has about half of this, unless a single element is larger. */
const POLLED_BYTES_PER_SECOND = 512 * 1_024;

/** The cost of a poll depends on the page and not on the key. The cluster sends each element whole. */
function pollIntervalMs({ elements }: KeyPage): number {
  const sizeBytes = elements.flat().reduce((sum, value) => sum + value.sizeBytes, 0);
  return (1_000 * sizeBytes) / POLLED_BYTES_PER_SECOND;
}

function delayAfter(page: KeyPage | null): number {
  return page === null ? 0 : Math.min(pollIntervalMs(page), page.ttlMs ?? Infinity);
}

export function KeyPane({ server, opened, onClose }: KeyPaneProps): JSX.Element {
  const [pages, setPages] = useState<readonly KeyPageQuery[]>([opened]);
  const query = pages.at(-1)!;
  const polled = usePolled(server, 'key', query, delayAfter);
  const { last } = polled;
  const page = last?.answer;
  const isCurrent = last?.query === query;
  const next = isCurrent && page ? queryAfter(page) : undefined;
  const isPageGone = isCurrent && pages.length > 1 && (page?.isFirst ?? true);
  useLayoutEffect(() => {
    if (isPageGone) setPages([opened]);
  }, [isPageGone]);
  const pane = useRef<HTMLElement>(null);
  useEffect(() => pane.current?.focus(), []);
  const refresh = () => setPages((all) => all.with(-1, { ...all.at(-1)! }));
  useClickOnLinkTo(opened, refresh);
  return (
    <section class="card pane" aria-label="Opened key" tabIndex={-1} ref={pane}>
      <h2>
        {page ? <Preview value={page.name} isQuoted={false} /> : 'Key'}
        <button type="button" class="small" onClick={onClose}>
          Close
        </button>
      </h2>
      <Problem {...polled} />
      {page === null && <p class="empty">This key does not exist. It may have been deleted.</p>}
      {page && <Facts page={page} polled={polled} />}
      {page?.elements.length === 0 && page.length > 0 && (
        <p class="empty">This page has no elements.</p>
      )}
      <ol key={last?.query.cursor} tabIndex={0}>
        {page && rowsOf(page, page.isFirst ? 0 : Number(last.query.cursor))}
      </ol>
      <div class="bar">
        <button type="button" onClick={refresh}>
          Refresh
        </button>
        {last && <small>{`read at ${timeText(last.atMs)}`}</small>}
        <Pager pages={pages} next={next} onChange={setPages}>
          {(page?.type === 'list' || page?.type === 'zset') && (
            <button
              type="button"
              disabled={!next}
              onClick={() => next && setPages([...pages, ...pagesFrom(next, page)])}
            >
              Last
            </button>
          )}
        </Pager>
      </div>
    </section>
  );
}

/** A link to the key that is already open does not change the address, so only its click shows the wish. */
function useClickOnLinkTo({ db, key }: KeyPageQuery, onClick: () => void): void {
  useEffect(() => {
    const listener = ({ target }: MouseEvent) => {
      const link = target instanceof Element ? target.closest('a') : null;
      const opened = parseAddress(link?.hash ?? '')?.opened;
      if (opened?.db === db && opened.key === key) onClick();
    };
    addEventListener('click', listener);
    return () => removeEventListener('click', listener);
  }, [db, key, onClick]);
}

function queryAfter({ db, key, type, length, next }: KeyPage): KeyPageQuery | undefined {
  return next === undefined ? undefined : { db, key, cursor: next, cursorOf: { type, length } };
}

/** The queries of the pages from `next` on, for a list or a sorted set, whose cursors are positions. */
function pagesFrom(next: KeyPageQuery, { length, elements }: KeyPage): KeyPageQuery[] {
  const [from, step] = [Number(next.cursor), elements.length];
  return Array.from({ length: Math.ceil((length - from) / step) }, (_, at) => {
    return { ...next, cursor: String(from + at * step) };
  });
}

function Facts({ page, polled }: { page: KeyPage; polled: Polled<'key'> }): JSX.Element {
  const { type, db, length, sizeBytes, ttlMs } = page;
  const elapsedMs = useElapsedMs(polled);
  const size = type === 'string' ? [bytesText(length)] : [lengthText(page), bytesText(sizeBytes)];
  const ttl = ttlMs === undefined ? 'no TTL' : `expires in ${countdownText(ttlMs - elapsedMs)}`;
  const intervalMs = pollIntervalMs(page);
  const pace =
    intervalMs > 1_000 ? [`large elements, read every ${countdownText(intervalMs)}`] : [];
  return (
    <p class="facts">
      <span class="tag">{type}</span> {[...size, `database ${db}`, ttl, ...pace].join(' · ')}
    </p>
  );
}

/** The label of a row is its index, field, score or id. */
function rowsOf({ db, type, elements, jobNotes }: KeyPage, firstIndex: number): JSX.Element[] {
  const listing = parseAddress(location.hash);
  return elements.map((element, at) => {
    const { jobKey, time } = jobNotes?.[at] ?? {};
    const values = (type === 'zset' ? element.toReversed() : element).map(valueOf);
    const label = type === 'list' ? firstIndex + at : values.length > 1 && values.shift();
    const opened = jobKey === undefined ? undefined : { db, key: jobKey };
    return (
      <li key={at}>
        {label !== false && <div class="label">{label}</div>}
        <div class={type}>
          {opened ? (
            <a class="opener" href={linkTo({ ...listing, view: 'Keys', opened })}>
              {values}
            </a>
          ) : (
            values
          )}
          {time && <small>{`${time.label} ${dateTimeText(time.atMs)}`.trim()}</small>}
        </div>
      </li>
    );
  });
}

function valueOf(value: ValuePreview): JSX.Element {
  if (value.kind !== 'text' || value.isTruncated || value.text === '')
    return (
      <pre>
        <Preview value={value} />
      </pre>
    );
  return (
    <pre>
      {jsonLines(value.text).map((line, at) => [at > 0 && '\n', <UserText key={at} text={line} />])}
    </pre>
  );
}
