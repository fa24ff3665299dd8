/** The key browser: the tree of prefixes, one page of keys and locks, and the opened key. */

import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

import type {
  KeyListing,
  KeyPageQuery,
  KeyQuery,
} from '../../core/services/dashboard/key-listing.js';
import type { Server } from '../state/server.js';
import { useElapsedMs, usePolled, type Polled } from '../state/use-polled.js';
import { KeyPane } from './key-pane.js';
import { KeyTable, LockTable } from './key-tables.js';
import { Pager, Problem } from './parts.js';
import { PrefixTree, type FilterProps } from './prefix-tree.js';

interface KeyBrowserProps {
  readonly server: Server;
  readonly opened: KeyPageQuery | undefined;
  readonly onOpen: (key: KeyPageQuery | undefined) => void;
}

const DATABASES = Array.from({ length: 16 }, (_, db) => db);

export function KeyBrowser({ server, opened, onOpen }: KeyBrowserProps): JSX.Element {
  const [pages, setPages] = useState<readonly KeyQuery[]>([{ prefix: '' }]);
  const query = pages.at(-1)!;
  const { last, problem } = usePolled(server, 'keys', query);
  const listing = last?.query === query ? last.answer : undefined;
  const next = listing && nextQuery(query, listing);
  // In a large database, a search for a prefix may pass several pages without a match.
  useEffect(() => {
    if (next && listing.keys.length === 0 && !listing.redis?.keys.length)
      setPages(pages.with(-1, next));
  });
  const shown = { last: listing || problem === undefined ? last : undefined, problem };
  const filter = { query, onChange: (first: KeyQuery) => setPages([first]) };
  return (
    <main class="browser">
      <PrefixTree server={server} {...filter} />
      <section class="card matches">
        <div class="filter">
          <Filter {...filter} />
          <Pager pages={pages} next={next} onChange={setPages} />
        </div>
        <Problem {...shown} />
        <Tables {...shown} onOpen={onOpen} />
      </section>
      {opened && (
        <KeyPane
          key={`${opened.db} ${opened.key}`}
          server={server}
          opened={opened}
          onClose={() => onOpen(undefined)}
        />
      )}
    </main>
  );
}

/** The native keys and the others are read separately, so one kind can end before the other. */
function nextQuery({ prefix, redisDb }: KeyQuery, listing: KeyListing): KeyQuery | undefined {
  const [after, redisFrom] = [listing.next, listing.redis?.next];
  if (after === undefined) return redisFrom && { prefix, redisDb, redisFrom, only: 'redis' };
  return { prefix, redisDb, after, redisFrom, only: redisFrom ? undefined : 'native' };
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

function Tables({
  last,
  problem,
  onOpen,
}: Polled<'keys'> & Pick<KeyBrowserProps, 'onOpen'>): JSX.Element {
  const elapsedMs = useElapsedMs({ last, problem });
  const isStale = problem !== undefined;
  if (last === undefined) {
    return <div class="listing">{!isStale && <p class="empty">Loading…</p>}</div>;
  }
  const props = { listing: last.answer, query: last.query, elapsedMs, onOpen };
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
