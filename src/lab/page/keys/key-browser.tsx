/** The key browser: the tree of prefixes, one page of keys and locks, and the opened key. */

import type { JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';

import type { KeyListing, KeyQuery } from '../../dashboard/key-listing.ts';
import { linkTo } from '../state/address.ts';
import type { Server } from '../state/server.ts';
import { useElapsedMs, usePolled, type Polled } from '../state/use-polled.ts';
import { queryOfFilter } from './filter.ts';
import { KeyPane } from './key-pane.tsx';
import { KeyTable, LockTable, type TableProps } from './key-tables.tsx';
import { Pager, Problem } from './parts.tsx';
import { PrefixTree, type FilterProps } from './prefix-tree.tsx';

interface KeyBrowserProps extends FilterProps {
  readonly server: Server;
}

const DATABASES = Array.from({ length: 16 }, (_, db) => db);

export function KeyBrowser({ server, address, go }: KeyBrowserProps): JSX.Element {
  const { filter = '', listedDb, opened } = address;
  const first = useMemo(() => queryOfFilter(filter, listedDb), [filter, listedDb]);
  const [turned, setTurned] = useState<{ first?: KeyQuery; pages: readonly KeyQuery[] }>({
    pages: [],
  });
  const pages = turned.first === first ? turned.pages : [first];
  const setPages = (all: readonly KeyQuery[]) => setTurned({ first, pages: all });
  const query = pages.at(-1)!;
  const { last, problem } = usePolled(server, 'keys', query);
  const listing = last?.query === query ? last.answer : undefined;
  const next = listing && nextQuery(query, listing);
  // In a large database, a search may pass several pages without a match.
  useEffect(() => {
    if (next && listing.keys.length === 0 && !listing.redis?.keys.length)
      setPages(pages.with(-1, next));
  });
  const shown = { last: listing || problem === undefined ? last : undefined, problem };
  return (
    <main class="browser">
      <PrefixTree server={server} address={address} go={go} />
      <section class="card matches">
        <div class="filter">
          <Filter address={address} go={go} />
          <Pager pages={pages} next={next} onChange={setPages} />
        </div>
        <Problem {...shown} />
        <Tables {...shown} linkOf={(key) => linkTo({ ...address, opened: key })} />
      </section>
      {opened && (
        <KeyPane
          key={`${opened.db} ${opened.key}`}
          server={server}
          opened={opened}
          onClose={() => go({ ...address, opened: undefined })}
        />
      )}
    </main>
  );
}

/** The native keys and the others are read separately, so one kind can end before the other. */
function nextQuery(
  { prefix, pattern, redisDb }: KeyQuery,
  listing: KeyListing,
): KeyQuery | undefined {
  const [after, redisFrom] = [listing.next, listing.redis?.next];
  if (after === undefined)
    return redisFrom && { prefix, pattern, redisDb, redisFrom, only: 'redis' };
  return { prefix, redisDb, after, redisFrom, only: redisFrom ? undefined : 'native' };
}

function Filter({ address, go }: FilterProps): JSX.Element {
  const { filter = '', listedDb } = address;
  return (
    <>
      <input
        type="search"
        aria-label="Filter by prefix or pattern"
        placeholder="Prefix, or a pattern such as *:failed"
        value={filter}
        spellcheck={false}
        autocomplete="off"
        onInput={(event) => go({ ...address, filter: event.currentTarget.value }, true)}
      />
      <select
        aria-label="Database"
        value={listedDb ?? ''}
        onChange={({ currentTarget: { value } }) => {
          go({ ...address, listedDb: value === '' ? undefined : Number(value) });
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
  linkOf,
}: Polled<'keys'> & Pick<TableProps, 'linkOf'>): JSX.Element {
  const elapsedMs = useElapsedMs({ last, problem });
  const isStale = problem !== undefined;
  if (last === undefined) {
    return <div class="listing">{!isStale && <p class="empty">Loading…</p>}</div>;
  }
  const props = { listing: last.answer, query: last.query, elapsedMs, linkOf };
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
