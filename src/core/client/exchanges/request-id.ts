/** The id with which a user can retry a write: `<nonce, 32 hex digits>@<floor index>`. */

import { bytesOfHex, hexOf } from '../../base/bytes.ts';

export interface RequestId {
  readonly nonce: Uint8Array;
  /** An applied index that a server reported before the first attempt. */
  readonly floorIdx: number;
}

const PATTERN = /^([0-9a-f]{32})@(0|[1-9][0-9]{0,15})$/;

export function formatRequestId(id: RequestId): string {
  return `${hexOf(id.nonce)}@${id.floorIdx}`;
}

/** Returns undefined if the string is not a request id. */
export function parseRequestId(text: string): RequestId | undefined {
  const match = PATTERN.exec(text);
  if (match === null) return undefined;
  const [, hex, floor] = match as unknown as readonly [string, string, string];
  const floorIdx = Number(floor);
  if (!Number.isSafeInteger(floorIdx)) return undefined;
  return { nonce: bytesOfHex(hex), floorIdx };
}
