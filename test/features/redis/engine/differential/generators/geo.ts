/** Places in clusters of several sizes, also near the edges of the map, and searches of every kind. */

import type { Choices, Command, Generator } from '../choices.ts';
import type { WireReply } from '../exchange.ts';

const HUBS = [
  [13.4, 52.5],
  [-58.4, -34.6],
  [0, 0],
  [179.9, 70],
  [-179.9, -82],
] as const;
const UNITS = 'm km km km KM mi ft';

function point(c: Choices): string[] {
  const { prng } = c;
  if (prng.chance(0.03)) {
    return [c.word('180 -180 181 x inf 1e30 -0 7'), c.word('85.05112878 -85.05112878 86 nan 3')];
  }
  const [longitude, latitude] = prng.pick(HUBS);
  const spread = prng.pick([0.001, 0.1, 3, 3, 60]);
  const near = (degrees: number) => degrees + (prng.int(0, 2e6) / 1e6 - 1) * spread;
  const wrapped = ((near(longitude) + 540) % 360) - 180;
  return [wrapped.toFixed(9), Math.max(-85, Math.min(near(latitude), 85)).toFixed(9)];
}

const key = (c: Choices) => (c.prng.chance(0.93) ? 'places' : c.word('few few missing text'));
const member = (c: Choices) => `p${c.prng.int(0, 150)}`;
const unit = (c: Choices) => c.word(c.prng.chance(0.98) ? UNITS : 'yards');

function length(c: Choices): string {
  if (c.prng.chance(0.06)) return c.word('0 0 -1 x inf');
  return String(c.prng.int(1, 99) * c.prng.pick([0.01, 1, 10, 100, 1_000]));
}

function options(c: Choices, ...more: (string | string[])[]): string[] {
  const count = ['COUNT', c.prng.chance(0.9) ? String(c.prng.int(1, 6)) : c.integer()];
  const details = c.prng.chance(more.length > 0 ? 0.1 : 1) ? 'WITHDIST withhash WITHCOORD' : 'ASC';
  const rare = c.prng.chance(0.05) ? [c.word('ANY STOREDIST STORE COUNT BYBOX FROMLONLAT')] : [];
  const common = c.options(
    4,
    ...details.split(' '),
    'ASC',
    'desc',
    count,
    [...count, 'ANY'],
    ...more,
  );
  return [...common, ...rare];
}

function searchOptions(c: Choices, ...more: string[]): string[] {
  const from = () => (c.prng.chance(0.4) ? ['FROMMEMBER', member(c)] : ['FROMLONLAT', ...point(c)]);
  const by = () => [
    ...(c.prng.chance(0.5) ? ['BYRADIUS', length(c)] : ['BYBOX', length(c), length(c)]),
    unit(c),
  ];
  const usuallyOne = (make: () => string[]) =>
    c.prng.chance(0.93) ? [make()] : c.some(0, 2, make);
  return c.prng.shuffle([...usuallyOne(from), ...usuallyOne(by), options(c, ...more)]).flat();
}

function add(c: Choices): Command {
  const places = c.some(1, 5, () => [...point(c), member(c)]);
  return ['GEOADD', key(c), ...c.options(2, 'NX', 'xx', 'CH', 'CH'), ...places.flat()];
}

function next(c: Choices): Command[] {
  const members = () => c.some(0, 3, () => member(c));
  const aroundPoint = () => [key(c), ...point(c), length(c), unit(c)];
  const aroundMember = () => [key(c), member(c), length(c), unit(c)];
  const stores = () => options(c, ['STORE', 'found'], ['STOREDIST', 'found']);
  const [command] = c.oneOf(
    () => add(c),
    () => add(c),
    () => add(c),
    () =>
      c.prng.pick([
        ['SET', 'text', 'x'],
        ['DEL', 'few'],
        ['ZADD', 'few', c.word('-7 1.5 9e15 1e18'), member(c)],
      ]),
    () => [c.word('GEOPOS GEOHASH'), key(c), ...members()],
    () => ['GEODIST', key(c), member(c), member(c), ...c.some(0, 1, () => unit(c))],
    () => ['GEOSEARCH', key(c), ...searchOptions(c)],
    () => ['GEOSEARCH', key(c), ...searchOptions(c)],
    () => ['GEOSEARCHSTORE', 'found', key(c), ...searchOptions(c, 'STOREDIST')],
    () => [c.word('GEORADIUS GEORADIUS_RO'), ...aroundPoint(), ...options(c)],
    () => [c.word('GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO'), ...aroundMember(), ...options(c)],
    () => ['GEORADIUS', ...aroundPoint(), ...stores()],
    () => ['GEORADIUSBYMEMBER', ...aroundMember(), ...stores()],
  );
  if (!command!.includes('found')) return [command!];
  return [command!, ['ZRANGE', 'found', '0', '9', 'WITHSCORES']];
}

/** The last digits of a stored distance depend on the C library's sine. */
function withRoundedFractions(reply: WireReply): WireReply {
  if (Array.isArray(reply)) return reply.map(withRoundedFractions);
  return reply.replace(
    /^([$,])(\d+\.\d.*)$/,
    (_, type, text) => `${type}${Number(text).toPrecision(6)}`,
  );
}

export const GEO: Generator = {
  next,
  dump: () => [],
  normalizers: { zrange: withRoundedFractions },
};
