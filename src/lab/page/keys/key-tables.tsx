/** The tables of the key browser, as pure functions of a listing and its age. */

import type { JSX } from 'preact';

import type {
  KeyListing,
  KeyPageQuery,
  KeyQuery,
  LockRow,
  RedisRow,
} from '../../dashboard/key-listing.ts';
import { countdownText, countText } from '../draw/format.ts';
import { UserText } from '../draw/user-text.tsx';
import { bytesOf } from '../state/address.ts';
import { Elements, Preview } from './previews.tsx';

export interface TableProps {
  readonly listing: KeyListing;
  readonly query: KeyQuery;
  /** The age of the listing, which is subtracted from every remaining time. */
  readonly elapsedMs: number;
  readonly linkOf: (key: KeyPageQuery) => string;
}

interface Row {
  readonly db: number;
  /** One character for each byte. */
  readonly name: string;
  readonly key: JSX.Element;
  readonly value: JSX.Element;
  readonly type: RedisRow['type'];
  /** Only native keys have one. */
  readonly version?: number;
  readonly ttlMs: number | undefined;
}

/** The native keys are the strings of database 0, so they are sorted in with its other keys. */
function rowsOf({ keys, redis }: KeyListing): readonly Row[] {
  const native = keys.map(({ key, value, version, ttlMs }): Row => {
    const cells = { key: <UserText text={key} />, value: <Preview value={value} /> };
    const name = bytesOf(key);
    return { db: 0, name, ...cells, type: 'string', version, ttlMs };
  });
  const others = (redis?.keys ?? []).map((row): Row => {
    const { db, key, type, ttlMs } = row;
    const cells = { key: <Preview value={key} isQuoted={false} />, value: <Elements row={row} /> };
    return { db, name: row.exactKey, ...cells, type, ttlMs };
  });
  return [...native, ...others].sort((a, b) => a.db - b.db || (a.name < b.name ? -1 : 1));
}

function whyEmpty({ next, redis }: KeyListing, query: KeyQuery): string {
  if ((next ?? redis?.next) !== undefined) return 'Searching…';
  if ((query.after ?? query.redisFrom) !== undefined) return 'No further keys were found.';
  if (query.pattern !== undefined) return 'No key matches this pattern.';
  if (query.prefix !== '') return 'No key has this prefix.';
  return query.redisDb === undefined ? 'The store is empty.' : 'This database is empty.';
}

export function KeyTable({ listing, query, elapsedMs, linkOf }: TableProps): JSX.Element {
  const rows = rowsOf(listing);
  if (rows.length === 0) return <p class="empty">{whyEmpty(listing, query)}</p>;
  return (
    <table>
      <Head names={['Key', 'Value', 'Type', 'Expires in']} />
      <tbody>
        {rows.map(({ db, name, key, value, type, version, ttlMs }) => (
          <tr key={`${db} ${name}`}>
            <th scope="row">
              <a class="opener" href={linkOf({ db, key: name })}>
                {key}
              </a>
              {db > 0 && query.redisDb === undefined && <small>{`database ${db}`}</small>}
            </th>
            <td>{value}</td>
            <td class="type">
              <span class="tag">{type}</span>
              {version !== undefined && <small>{`version ${version}`}</small>}
            </td>
            <td>{ttlMs === undefined ? 'never' : countdownText(ttlMs - elapsedMs)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

export function LockTable({ listing, query, elapsedMs }: TableProps): JSX.Element {
  const { locks, hasMoreLocks } = listing;
  if (locks.length === 0) {
    const withoutPattern = query.prefix === '' ? 'No locks are held.' : 'No lock has this prefix.';
    const text = query.pattern === undefined ? withoutPattern : 'No lock matches this pattern.';
    return <p class="empty">{text}</p>;
  }
  return (
    <>
      <table>
        <Head names={['Lock', 'Client', 'Fence', 'Expires in']} />
        {locks.map((lock) => (
          <LockRows key={lock.name} lock={lock} elapsedMs={elapsedMs} />
        ))}
      </table>
      {hasMoreLocks && (
        <p class="empty">The list is incomplete. Type a longer prefix to narrow it.</p>
      )}
    </>
  );
}

interface LockRowsProps {
  readonly lock: LockRow;
  readonly elapsedMs: number;
}

function LockRows({ lock, elapsedMs }: LockRowsProps): JSX.Element {
  const { name, tickets } = lock;
  return (
    <tbody>
      {tickets.map(({ id, label, fence, timeLeftMs }, index) => (
        <tr key={id}>
          {index === 0 && (
            <th scope="rowgroup" rowSpan={tickets.length}>
              <UserText text={name} />
              <small>{summaryOf(lock)}</small>
            </th>
          )}
          <td>
            <span class={fence === undefined ? 'role' : 'role holder'}>
              {fence === undefined ? 'waiter' : 'holder'}
            </span>{' '}
            {label === '' ? <small>(no label)</small> : <UserText text={label} />}
          </td>
          <td>{fence}</td>
          <td>{countdownText(timeLeftMs - elapsedMs)}</td>
        </tr>
      ))}
    </tbody>
  );
}

function summaryOf({ limit, tickets, holderCount, waiterCount, isPartial }: LockRow): string {
  const parts = [
    limit === 1 ? 'held' : `${countText(holderCount)} of ${countText(limit)} permits held`,
    waiterCount > 0 && `${countText(waiterCount)} waiting`,
    tickets.length < holderCount + waiterCount && `${tickets.length} shown`,
    isPartial && 'possibly more',
  ];
  return parts.filter((part) => part !== false).join(', ');
}

function Head({ names }: { readonly names: readonly string[] }): JSX.Element {
  return (
    <thead>
      <tr>
        {names.map((name) => (
          <th key={name} scope="col">
            {name}
          </th>
        ))}
      </tr>
    </thead>
  );
}
