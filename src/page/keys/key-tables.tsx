/** The tables of the key browser, as pure functions of a listing and its age. */

import type { JSX } from 'preact';

import type {
  KeyListing,
  KeyQuery,
  LockRow,
  ValuePreview,
} from '../../core/dashboard/key-listing.js';
import { bytesText, countdownText, countText } from '../draw/format.js';
import { UserText } from '../draw/user-text.js';

export interface TableProps {
  readonly listing: KeyListing;
  readonly query: KeyQuery;
  /** The age of the listing, which is subtracted from every remaining time. */
  readonly elapsedMs: number;
}

/** A store without Redis keys has no table for them, unless the user is searching within it. */
export function showsRedisKeys({ redis }: KeyListing, query: KeyQuery): boolean {
  if (redis === undefined) return false;
  return redis.keys.length > 0 || (redis.next ?? query.redisDb ?? query.redisFrom) !== undefined;
}

export function KeyTable({ listing, query, elapsedMs }: TableProps): JSX.Element {
  if (listing.keys.length === 0) {
    const whenEmpty = query.prefix === '' ? 'The store is empty.' : 'No key has this prefix.';
    const onFirstPage = showsRedisKeys(listing, query) ? 'No native key matches.' : whenEmpty;
    const isOnlyPage = query.after === undefined && listing.next === undefined;
    return <p class="empty">{isOnlyPage ? onFirstPage : 'This page has no keys left.'}</p>;
  }
  return (
    <table>
      <Head names={['Key', 'Value', 'Version', 'Expires in']} />
      <tbody>
        {listing.keys.map(({ key, value, version, ttlMs }) => (
          <tr key={key}>
            <th scope="row">
              <UserText text={key} />
            </th>
            <td>
              <Preview value={value} />
            </td>
            <td>{version}</td>
            <td>{ttlMs === undefined ? 'never' : countdownText(ttlMs - elapsedMs)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

interface PreviewProps {
  readonly value: ValuePreview;
  readonly isQuoted?: boolean;
}

/** Text is quoted by default, so that the string "5" can be told from the number 5. */
export function Preview({ value, isQuoted = true }: PreviewProps): JSX.Element {
  const { kind, text, isTruncated, sizeBytes } = value;
  const end = isTruncated ? '…' : '';
  const quote = isQuoted ? '"' : '';
  const shown = { u64: text, text: `${quote}${text}${end}${quote}`, bytes: `0x${text}${end}` }[
    kind
  ];
  return (
    <>
      <UserText text={shown} />
      {(isTruncated || kind === 'bytes') && <small> {bytesText(sizeBytes)}</small>}
    </>
  );
}

export function LockTable({ listing, query, elapsedMs }: TableProps): JSX.Element {
  const { locks, hasMoreLocks } = listing;
  if (locks === undefined) {
    return <p class="empty">The nodes run an older omnikv, which has no locks or TTLs.</p>;
  }
  if (locks.length === 0) {
    const text = query.prefix === '' ? 'No locks are held.' : 'No lock has this prefix.';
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

export function Head({ names }: { readonly names: readonly string[] }): JSX.Element {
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
