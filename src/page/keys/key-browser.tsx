/** The key browser: a prefix filter, one page of keys, and the locks with the same prefix. */

import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

import type { KeyListing, KeyQuery } from '../../core/services/dashboard/key-listing.js';
import { asSentence, timeText } from '../draw/format.js';
import { UserText } from '../draw/user-text.js';
import type { Server } from '../state/server.js';
import { KeyTable, LockTable } from './key-tables.js';
import { useKeyListing, type PolledListing } from './use-key-listing.js';

export interface KeyBrowserProps {
  readonly server: Server;
  /** False while the rest of the page shows a past state of the cluster. Keys have no history. */
  readonly isLive: boolean;
  /** The status line of the most recent action. */
  readonly children: ComponentChildren;
}

const COUNTDOWN_MS = 250;
const DATABASES = Array.from({ length: 16 }, (_, db) => db);

export function KeyBrowser({ server, isLive, children }: KeyBrowserProps): JSX.Element {
  // The query of each page, up to the current one.
  const [pages, setPages] = useState<readonly KeyQuery[]>([{ prefix: '' }]);
  const query = pages.at(-1)!;
  const { last, problem } = useKeyListing(server, query);
  const isCurrent = last !== undefined && isSame(last.query, query);
  const next = isCurrent ? nextQuery(query, last.listing) : undefined;
  return (
    <>
      <div class="filter">
        <Filter query={query} onChange={(first) => setPages([first])} />
        <button
          type="button"
          disabled={pages.length < 2}
          onClick={() => setPages(pages.slice(0, -1))}
        >
          Previous
        </button>
        <span>{`Page ${pages.length}`}</span>
        <button type="button" disabled={!next} onClick={() => next && setPages([...pages, next])}>
          Next
        </button>
      </div>
      {problem !== undefined && (
        <p class="problem" role="status">
          <UserText text={asSentence(problem)} />
          {isCurrent && ` The data below is from ${timeText(last.atMs)}.`}
        </p>
      )}
      {!isLive && (
        <p class="hint">The timeline does not apply to keys. These are the current ones.</p>
      )}
      <Tables last={isCurrent || problem === undefined ? last : undefined} problem={problem} />
      {children}
    </>
  );
}

function isSame(a: KeyQuery, b: KeyQuery): boolean {
  const names = ['prefix', 'after', 'redisDb', 'redisFrom', 'only'] as const;
  return names.every((name) => a[name] === b[name]);
}

/** The native keys and the others are read separately, so one kind can end before the other. */
function nextQuery({ prefix, redisDb }: KeyQuery, listing: KeyListing): KeyQuery | undefined {
  const [after, redisFrom] = [listing.next, listing.redis?.next];
  if (after === undefined) return redisFrom && { prefix, redisDb, redisFrom, only: 'redis' };
  return { prefix, redisDb, after, redisFrom, only: redisFrom ? undefined : 'native' };
}

interface FilterProps {
  readonly query: KeyQuery;
  /** Receives the query of the first page. */
  readonly onChange: (query: KeyQuery) => void;
}

function Filter({ query: { prefix, redisDb }, onChange }: FilterProps): JSX.Element {
  return (
    <>
      <input
        type="search"
        aria-label="Filter by prefix"
        placeholder="Filter by prefix"
        value={prefix}
        spellcheck={false}
        autocomplete="off"
        onInput={(event) => onChange({ prefix: event.currentTarget.value, redisDb })}
      />
      <select
        aria-label="Database"
        value={redisDb ?? ''}
        onChange={({ currentTarget: { value } }) => {
          onChange({ prefix, redisDb: value === '' ? undefined : Number(value) });
        }}
      >
        <option value="">All databases</option>
        {DATABASES.map((db) => (
          <option key={db} value={db}>{`Database ${db}`}</option>
        ))}
      </select>
    </>
  );
}

function Tables({ last, problem }: PolledListing): JSX.Element {
  const [nowMs, setNowMs] = useState(Date.now());
  const isStale = problem !== undefined;
  useEffect(() => {
    // A cluster that cannot answer may not be expiring keys either, so the countdown stops.
    if (isStale) return undefined;
    const timer = setInterval(() => setNowMs(Date.now()), COUNTDOWN_MS);
    return () => clearInterval(timer);
  }, [isStale]);
  if (last === undefined) {
    return <div class="listing">{!isStale && <p class="empty">Loading…</p>}</div>;
  }
  const elapsedMs = isStale ? 0 : Math.max(nowMs - last.atMs, 0);
  const props = { listing: last.listing, query: last.query, elapsedMs };
  return (
    <div class={isStale ? 'listing stale' : 'listing'}>
      <section class="keys" aria-label="Keys" tabIndex={0}>
        <KeyTable {...props} />
      </section>
      <section class="locks" aria-label="Locks" tabIndex={0}>
        <LockTable {...props} />
      </section>
    </div>
  );
}
