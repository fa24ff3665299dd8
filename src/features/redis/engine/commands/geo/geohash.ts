/**
 * A geohash names a cell of a grid over the map, by interleaving the bits of its column and its row.
 * Redis stores a location as the member of a sorted set whose score is its hash in a grid of 2^26 × 2^26
 * cells. A cell of a coarser grid is therefore one range of scores.
 */

/** In degrees. */
export interface Point {
  readonly longitude: number;
  readonly latitude: number;
}

/** The grid has 2^`bits` columns, counted from the west, and as many rows, counted from the south. */
export interface Cell {
  readonly column: number;
  readonly row: number;
  readonly bits: number;
}

/** In degrees. */
export interface Bounds {
  readonly west: number;
  readonly east: number;
  readonly south: number;
  readonly north: number;
}

export const SCORE_BITS = 26;
const MAX_LONGITUDE = 180;
/** The limit of the Web Mercator projection. */
const MAX_LATITUDE = 85.05112878;
const POLE_LATITUDE = 90;
const BASE_32 = '0123456789bcdefghjkmnpqrstuvwxyz';
const HALF = 2 ** 32;

export function isOnMap({ longitude, latitude }: Point): boolean {
  return Math.abs(longitude) <= MAX_LONGITUDE && Math.abs(latitude) <= MAX_LATITUDE;
}

/** As in Redis, a point on the eastern or northern edge is in a cell just outside the grid. */
export function cellOf(point: Point, bits: number, maxLatitude = MAX_LATITUDE): Cell {
  const indexOf = (degrees: number, max: number): number =>
    Math.floor(((degrees + max) / (2 * max)) * 2 ** bits);
  const column = indexOf(point.longitude, MAX_LONGITUDE);
  return { column, row: indexOf(point.latitude, maxLatitude), bits };
}

export function boundsOf({ column, row, bits }: Cell): Bounds {
  const count = 1 << bits;
  return {
    west: edgeOf(column / count, MAX_LONGITUDE),
    east: edgeOf((column + 1) / count, MAX_LONGITUDE),
    south: edgeOf(row / count, MAX_LATITUDE),
    north: edgeOf((row + 1) / count, MAX_LATITUDE),
  };
}

function edgeOf(share: number, max: number): number {
  return share * (2 * max) - max;
}

export function scoreOf(point: Point): number {
  return hashOf(cellOf(point, SCORE_BITS));
}

/** The scores of the cell's points begin at `min`, and are below `max`. */
export function scoresOf(cell: Cell): { readonly min: number; readonly max: number } {
  const [hash, width] = [hashOf(cell), 4 ** (SCORE_BITS - cell.bits)];
  return { min: hash * width, max: (hash + 1) * width };
}

/** Returns the centre of the score's cell. ZADD can store any score, so the result is clamped to the map. */
export function pointOf(score: number): Point {
  const hash = Math.trunc(score);
  const [high, low] = [Math.floor(hash / HALF) >>> 0, hash >>> 0];
  const column = evenBitsOf(high >>> 1) * 0x10000 + evenBitsOf(low >>> 1);
  const row = evenBitsOf(high) * 0x10000 + evenBitsOf(low);
  const { west, east, south, north } = boundsOf({ column, row, bits: SCORE_BITS });
  return {
    longitude: Math.min((west + east) / 2, MAX_LONGITUDE),
    latitude: Math.min((south + north) / 2, MAX_LATITUDE),
  };
}

/**
 * Returns the standard geohash, whose grid reaches the poles. Redis prints ten characters, and always
 * ends with a 0.
 */
export function textOf(point: Point): string {
  const { column, row } = cellOf(point, SCORE_BITS, POLE_LATITUDE);
  const hash = hashOf({ column: column % 2 ** SCORE_BITS, row, bits: SCORE_BITS });
  let text = '';
  for (let shift = 2 * SCORE_BITS - 5; shift >= 0; shift -= 5) {
    text += BASE_32[Math.floor(hash / 2 ** shift) % 32]!;
  }
  return `${text}0`;
}

/** The row has the even bits, and the column the odd ones. */
function hashOf({ column, row }: Cell): number {
  const high = 2 * spread(column >>> 16) + spread(row >>> 16);
  return high * HALF + (2 * spread(column & 0xffff) + spread(row & 0xffff));
}

/** Moves bit n of a 16-bit number to position 2n. */
function spread(number: number): number {
  let bits = (number | (number << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** The inverse of `spread`, which ignores the odd bits. */
function evenBitsOf(word: number): number {
  let bits = word & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0xffff;
}
