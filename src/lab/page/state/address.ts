/**
 * The address of what the page shows, such as `#/keys?filter=app:*&db=0&key=app:mail:17`. It is in the
 * fragment, so the names of keys never reach a server's log, and it never contains the token.
 */

import type { KeyPageQuery } from '../../dashboard/key-listing.ts';

export const VIEWS = ['Overview', 'Keys', 'Cluster'] as const;
export type View = (typeof VIEWS)[number];

export interface Address {
  readonly view: View;
  /** The prefix or the pattern of the listed keys. */
  readonly filter?: string | undefined;
  /** The only database that is listed. */
  readonly listedDb?: number | undefined;
  readonly opened?: KeyPageQuery | undefined;
}

/** With `isReplacing`, Back skips the address that was shown before. */
export type Go = (address: Address, isReplacing?: boolean) => void;

/** Every other fragment may be a token, or a code for one. */
export function isAddress(fragment: string): boolean {
  return fragment.startsWith('#/');
}

export function linkTo({ view, filter, listedDb, opened }: Address): string {
  const fields = Object.entries({
    filter: filter ? bytesOf(filter) : undefined,
    in: listedDb,
    db: opened?.db,
    key: opened?.key,
  }).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${encode(String(value))}`));
  return `#/${view.toLowerCase()}${fields.length === 0 ? '' : '?'}${fields.join('&')}`;
}

/** Returns undefined if the fragment names no view. */
export function parseAddress(fragment: string): Address | undefined {
  const [, name, query = ''] = /^#\/(\w+)(?:\?(.*))?$/s.exec(fragment) ?? [];
  const view = VIEWS.find((known) => known.toLowerCase() === name);
  if (view === undefined) return undefined;
  const field = (wanted: string) => {
    const found = query.split('&').find((pair) => pair.startsWith(`${wanted}=`));
    return found === undefined ? undefined : decode(found.slice(wanted.length + 1));
  };
  const numberIn = (wanted: string) => {
    const text = field(wanted) ?? '';
    return /^\d{1,9}$/.test(text) ? Number(text) : undefined;
  };
  const [filter, key] = [field('filter'), field('key')];
  return {
    view,
    filter: filter && textOf(filter),
    listedDb: numberIn('in'),
    opened: key === undefined ? undefined : { db: numberIn('db') ?? 0, key },
  };
}

/** A key may be binary, which `encodeURIComponent` and `URLSearchParams` cannot express. */
function encode(bytes: string): string {
  return bytes.replaceAll(
    /[^\w:/.*-]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  );
}

function decode(text: string): string {
  return bytesOf(text).replaceAll(/%([\da-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
}

/** Returns the UTF-8 of a text, with one character for each byte. */
export function bytesOf(text: string): string {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join('');
}

function textOf(bytes: string): string {
  const array = Uint8Array.from(bytes, (byte) => byte.charCodeAt(0));
  return new TextDecoder('utf-8', { ignoreBOM: true }).decode(array);
}
