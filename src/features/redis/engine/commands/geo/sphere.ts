/** Distances and areas on the Earth, which Redis takes for a sphere. All lengths are in metres. */

import type { Bounds, Point } from './geohash.ts';

const EARTH_RADIUS = 6_372_797.560856;
const RADIANS_PER_DEGREE = Math.PI / 180;

/** The area around a centre that a search covers. */
export type Shape =
  | { readonly kind: 'circle'; readonly radius: number }
  | { readonly kind: 'box'; readonly width: number; readonly height: number };

/** The distance along a great circle, by the haversine formula. */
export function distanceBetween(a: Point, b: Point): number {
  const across = Math.sin((radians(b.longitude) - radians(a.longitude)) / 2);
  if (across === 0) return distanceAlongMeridian(a, b);
  const [from, to] = [radians(a.latitude), radians(b.latitude)];
  const along = Math.sin((to - from) / 2);
  const haversine = along * along + Math.cos(from) * Math.cos(to) * across * across;
  // Rounding can take the haversine of opposite points above 1.
  return 2 * EARTH_RADIUS * Math.asin(Math.sqrt(Math.min(haversine, 1)));
}

/** Returns the distance from the centre, or undefined if the point is outside the shape. */
export function distanceWithin(shape: Shape, centre: Point, point: Point): number | undefined {
  if (shape.kind === 'circle') {
    const distance = distanceBetween(centre, point);
    return distance <= shape.radius ? distance : undefined;
  }
  if (distanceAlongMeridian(point, centre) > shape.height / 2) return undefined;
  const abreast = { longitude: centre.longitude, latitude: point.latitude };
  if (distanceBetween(point, abreast) > shape.width / 2) return undefined;
  return distanceBetween(centre, point);
}

/** The distance from the centre to the farthest point of the shape. */
export function reachOf(shape: Shape): number {
  return shape.kind === 'circle' ? shape.radius : Math.hypot(shape.width / 2, shape.height / 2);
}

/** The shape spans the most degrees of longitude at the edge that is nearer to a pole. */
export function boundsAround(shape: Shape, { longitude, latitude }: Point): Bounds {
  const [halfWidth, halfHeight] =
    shape.kind === 'circle' ? [shape.radius, shape.radius] : [shape.width / 2, shape.height / 2];
  const halfRows = halfHeight / EARTH_RADIUS / RADIANS_PER_DEGREE;
  const [south, north] = [latitude - halfRows, latitude + halfRows];
  const narrowing = Math.cos(radians(latitude < 0 ? south : north));
  const halfColumns = halfWidth / EARTH_RADIUS / narrowing / RADIANS_PER_DEGREE;
  return { west: longitude - halfColumns, east: longitude + halfColumns, south, north };
}

function distanceAlongMeridian(a: Point, b: Point): number {
  return EARTH_RADIUS * Math.abs(radians(b.latitude) - radians(a.latitude));
}

function radians(degrees: number): number {
  return degrees * RADIANS_PER_DEGREE;
}
