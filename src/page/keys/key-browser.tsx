/** The key browser: a prefix filter, one page of native and of Redis keys, and the locks with the same prefix. */

import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

import type { RedisPosition } from '../../core/dashboard/key-listing.js';
import { asSentence, timeText } from '../draw/format.js';
import { UserText } from '../draw/user-text.js';
import type { Server } from '../state/server.js';
import { KeyTable, LockTable, showsRedisKeys } from './key-tables.js';
import { RedisControls, RedisTable, type RedisControlsProps } from './redis-table.js';
import { useKeyListing, type PolledListing } from './use-key-listing.js';

export interface KeyBrowserProps {
  readonly server: Server;
  /** False while the rest of the page shows a past state of the cluster. Keys have no history. */
  readonly isLive: boolean;
  /** The status line of the most recent action. */
  readonly children: ComponentChildren;
}

const COUNTDOWN_MS = 250;

export function KeyBrowser({ server, isLive, children }: KeyBrowserProps): JSX.Element {
  const [prefix, setPrefix] = useState('');
  // The last key of each page before the current one.
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const after = cursors.at(-1);
  const redis = useRedisPages();
  const { last, problem } = useKeyListing(server, { prefix, after, ...redis.query });
  const isCurrent = last?.query.prefix === prefix && last.query.after === after;
  const next = isCurrent ? last.listing.next : undefined;
  const filter = (text: string) => {
    setPrefix(text);
    setCursors([]);
    redis.restart();
  };
  return (
    <>
      <div class="filter">
        <input
          type="search"
          aria-label="Filter by prefix"
          placeholder="Filter by prefix"
          value={prefix}
          spellcheck={false}
          autocomplete="off"
          onInput={(event) => filter(event.currentTarget.value)}
        />
        <button
          type="button"
          disabled={after === undefined}
          onClick={() => setCursors(cursors.slice(0, -1))}
        >
          Previous
        </button>
        <span>{`Page ${cursors.length + 1}`}</span>
        <button
          type="button"
          disabled={next === undefined}
          onClick={() => next !== undefined && setCursors([...cursors, next])}
        >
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
      <Tables
        last={isCurrent || problem === undefined ? last : undefined}
        problem={problem}
        redis={redis.controls(isCurrent ? last : undefined)}
      />
      {children}
    </>
  );
}

/** The database and the page of Redis keys that the user has chosen. */
function useRedisPages() {
  const [db, setDb] = useState<number | undefined>(undefined);
  // The beginning of each page after the first, up to the current one.
  const [starts, setStarts] = useState<readonly RedisPosition[]>([]);
  const from = starts.at(-1);
  const restart = () => setStarts([]);
  const controls = (last: PolledListing['last']): RedisControlsProps => {
    const isCurrent = last?.query.redisDb === db && last?.query.redisFrom === from;
    const next = isCurrent ? last?.listing.redis?.next : undefined;
    return {
      db,
      page: starts.length + 1,
      onDatabase: (chosen) => {
        setDb(chosen);
        restart();
      },
      onPrevious: from && (() => setStarts(starts.slice(0, -1))),
      onNext: next && (() => setStarts([...starts, next])),
    };
  };
  return { query: { redisDb: db, redisFrom: from }, restart, controls };
}

interface TablesProps extends PolledListing {
  readonly redis: RedisControlsProps;
}

function Tables({ last, problem, redis }: TablesProps): JSX.Element {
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
      {showsRedisKeys(last.listing, last.query) && (
        <>
          <RedisControls {...redis} />
          <section class="keys redis" aria-label="Redis keys" tabIndex={0}>
            <RedisTable listing={last.listing.redis!} elapsedMs={elapsedMs} />
          </section>
        </>
      )}
      <section class="locks" aria-label="Locks" tabIndex={0}>
        <LockTable {...props} />
      </section>
    </div>
  );
}
