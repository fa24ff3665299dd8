/** The previews of values and of Redis collections. */

import type { JSX } from 'preact';

import type { RedisRow, ValuePreview } from '../../dashboard/key-listing.ts';
import { bytesText, countText } from '../draw/format.ts';
import { UserText } from '../draw/user-text.tsx';

interface PreviewProps {
  readonly value: ValuePreview;
  readonly isQuoted?: boolean;
}

/** Text is quoted by default, so that the string "5" can be told from the number 5. */
export function Preview({ value, isQuoted = true }: PreviewProps): JSX.Element {
  const { kind, text, isTruncated, sizeBytes } = value;
  if (text === '' && !isQuoted) return <small>(empty name)</small>;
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

export function lengthText({ type, length }: Pick<RedisRow, 'type' | 'length'>): string {
  const noun = type === 'stream' ? ['entry', 'entries'] : ['element', 'elements'];
  return `${countText(length)} ${noun[length === 1 ? 0 : 1]}`;
}

export function Elements({ row }: { readonly row: RedisRow }): JSX.Element {
  const { type, elements, hasMore } = row;
  const isNumeric = (at: number, part: number): boolean =>
    type === 'zset' ? part === 1 : type === 'stream' && at === 0;
  const parts = elements.flatMap((element, at) =>
    element.flatMap((value, part) => [
      part > 0 ? ': ' : at > 0 && ', ',
      isNumeric(at, part) ? <UserText text={value.text} /> : <Preview value={value} />,
    ]),
  );
  return (
    <>
      {parts}
      {hasMore && ' …'}
      {type !== 'string' && <small> {lengthText(row)}</small>}
    </>
  );
}
