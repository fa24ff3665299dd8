/** The table of the keys that only Redis clients see, with its own filter and pages. */

import type { JSX } from 'preact';

import type { RedisListing, RedisRow } from '../../core/dashboard/key-listing.js';
import { countdownText, countText } from '../draw/format.js';
import { UserText } from '../draw/user-text.js';
import { Head, Preview } from './key-tables.js';

const DATABASES = Array.from({ length: 16 }, (_, db) => db);

export interface RedisControlsProps {
  /** Undefined stands for all databases. */
  readonly db: number | undefined;
  readonly page: number;
  readonly onDatabase: (db: number | undefined) => void;
  /** A missing handler disables its button. */
  readonly onPrevious: (() => void) | undefined;
  readonly onNext: (() => void) | undefined;
}

export function RedisControls(props: RedisControlsProps): JSX.Element {
  const { db, page, onDatabase, onPrevious, onNext } = props;
  return (
    <div class="filter">
      <select
        aria-label="Redis database"
        value={db ?? ''}
        onChange={({ currentTarget: { value } }) => onDatabase(value === '' ? undefined : +value)}
      >
        <option value="">All Redis databases</option>
        {DATABASES.map((each) => (
          <option key={each} value={each}>{`Redis database ${each}`}</option>
        ))}
      </select>
      <button
        type="button"
        aria-label="Previous Redis keys"
        disabled={!onPrevious}
        onClick={onPrevious}
      >
        Previous
      </button>
      <span>{`Page ${page}`}</span>
      <button type="button" aria-label="Next Redis keys" disabled={!onNext} onClick={onNext}>
        Next
      </button>
    </div>
  );
}

export interface RedisTableProps {
  readonly listing: RedisListing;
  readonly elapsedMs: number;
}

export function RedisTable({ listing, elapsedMs }: RedisTableProps): JSX.Element {
  if (listing.keys.length === 0) {
    const text = listing.next ? 'No match so far. Next searches further.' : 'No Redis key matches.';
    return <p class="empty">{text}</p>;
  }
  return (
    <table>
      <Head names={['Redis key', 'Value', 'Type', 'Expires in']} />
      <tbody>
        {listing.keys.map((row, index) => (
          <tr key={index}>
            <th scope="row">
              <Preview value={row.key} isQuoted={false} />
              <small>{`database ${row.db}`}</small>
            </th>
            <td>
              <Elements row={row} />
            </td>
            <td>{row.type}</td>
            <td>{row.ttlMs === undefined ? 'never' : countdownText(row.ttlMs - elapsedMs)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Elements({ row }: { readonly row: RedisRow }): JSX.Element {
  const { type, length, elements, hasMore } = row;
  const isNumeric = (at: number, part: number): boolean =>
    type === 'zset' ? part === 1 : type === 'stream' && at === 0;
  const parts = elements.flatMap((element, at) =>
    element.flatMap((value, part) => [
      part > 0 ? ': ' : at > 0 && ', ',
      isNumeric(at, part) ? <UserText text={value.text} /> : <Preview value={value} />,
    ]),
  );
  const noun = type === 'stream' ? ['entry', 'entries'] : ['element', 'elements'];
  return (
    <>
      {parts}
      {hasMore && ' …'}
      {type !== 'string' && <small> {`${countText(length)} ${noun[length === 1 ? 0 : 1]}`}</small>}
    </>
  );
}
