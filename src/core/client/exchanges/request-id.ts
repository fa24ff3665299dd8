/**
 * The request id that a person can repeat: `<nonce, 32 hex digits>@<floor index>`.
 */

import { bytesOfHex, hexOf } from '../../bytes.js';

export interface RequestId {
  readonly nonce: Uint8Array;
  /** The applied index that a server named before the first sending. */
  readonly floorIdx: number;
}

const PATTERN = /^([0-9a-f]{32})@(0|[1-9][0-9]{0,15})$/;

export function formatRequestId(id: RequestId): string {
  return `${hexOf(id.nonce)}@${id.floorIdx}`;
}

/** Undefined if the text is not a request id. */
export function parseRequestId(text: string): RequestId | undefined {
  const match = PATTERN.exec(text);
  if (match === null) return undefined;
  const [, hex, floor] = match as unknown as readonly [string, string, string];
  const floorIdx = Number(floor);
  if (!Number.isSafeInteger(floorIdx)) return undefined;
  return { nonce: bytesOfHex(hex), floorIdx };
}
