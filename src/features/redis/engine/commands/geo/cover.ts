/**
 * Chooses the cells that a search examines: the cell of the centre and its neighbours, in a grid whose
 * cells are about as large as the shape. The grid and the order of the cells are those of Redis, because
 * they determine the order of an unsorted reply, and the members that `COUNT … ANY` returns.
 */

import { boundsOf, cellOf, SCORE_BITS, type Bounds, type Cell, type Point } from './geohash.ts';
import { boundsAround, reachOf, type Shape } from './sphere.ts';

/** Half of the equator in the Mercator projection, in metres. */
const HALF_MAP = 20_037_726.37;
/** Cells narrow towards the poles, so the grid is one step coarser beyond each of these latitudes. */
const POLAR_LATITUDES = [66, 80];

/** The centre, then north, south, east and west, then the corners. */
const STEPS = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
] as const;

export function cellsCovering(shape: Shape, centre: Point): Cell[] {
  const wanted = boundsAround(shape, centre);
  let cell = cellOf(centre, gridBitsFor(reachOf(shape), centre.latitude));
  if (cell.bits > 1 && !neighboursReach(cell, wanted)) cell = cellOf(centre, cell.bits - 1);
  const own = boundsOf(cell);
  const cells: Cell[] = [];
  for (const [east, north] of STEPS) {
    const isNeedless =
      (east < 0 && own.west < wanted.west) ||
      (east > 0 && own.east > wanted.east) ||
      (north < 0 && own.south < wanted.south) ||
      (north > 0 && own.north > wanted.north);
    // In the coarsest grid, opposite neighbours are the same cell.
    if (isNeedless && cell.bits > 1) continue;
    const next = neighbourOf(cell, east, north);
    if (!cells.some(({ column, row }) => column === next.column && row === next.row))
      cells.push(next);
  }
  return cells;
}

function gridBitsFor(reach: number, latitude: number): number {
  if (reach === 0) return SCORE_BITS;
  let doublings = 0;
  for (let length = reach; length < HALF_MAP; length *= 2) doublings++;
  const polarSteps = POLAR_LATITUDES.filter((limit) => Math.abs(latitude) > limit).length;
  return Math.max(1, Math.min(doublings - 1 - polarSteps, SCORE_BITS));
}

function neighboursReach(cell: Cell, wanted: Bounds): boolean {
  const [southWest, northEast] = [neighbourOf(cell, -1, -1), neighbourOf(cell, 1, 1)];
  const [{ south, west }, { north, east }] = [boundsOf(southWest), boundsOf(northEast)];
  return !(
    north < wanted.north ||
    south > wanted.south ||
    east < wanted.east ||
    west > wanted.west
  );
}

/** The grid wraps around in both directions. */
function neighbourOf({ column, row, bits }: Cell, east: number, north: number): Cell {
  const moved = (index: number, step: number): number =>
    step === 0 ? index : (index + step) & (2 ** bits - 1);
  return { column: moved(column, east), row: moved(row, north), bits };
}
