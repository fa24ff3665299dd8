import { describe, expect, it } from 'vitest';
import { breaksOf, type Fields, type Report, type Shape } from './shape.ts';

function api(takes: Fields, gives: Shape = 'void'): Report {
  const types = { List: { fields: { 'next?': '#List' } } };
  return { values: { f: { calls: [{ takes, gives }] } }, exportedTypes: {}, commands: {}, types };
}
const options = (fields: Fields) => api({ 0: { fields } });
const result = (fields: Fields) => api({}, { fields });
const AB = { union: ['"a"', '"b"'] };
const A_OR_B = { union: AB.union.map((kind) => ({ fields: { kind } })) };

describe('the comparison of two APIs', () => {
  it.each([
    ['f: removed', api({}), { ...api({}), values: {} }],
    ['f() 0: now required', api({}), api({ 0: 'string' })],
    ['f() 0 a: now required', options({ 'a?': AB }), options({ a: AB })],
    ['f() 0 a: no longer "b"', options({ a: AB }), options({ a: '"a"' })],
    ['f() 0: no longer this object', options({ kind: AB }), options({ kind: '"a"' })],
    ['f() a: removed', result({ a: AB }), result({ b: AB })],
    ['f() a: now optional', result({ a: AB }), result({ 'a?': AB })],
    ['f(): may now be null', api({}, 'string'), api({}, { union: ['string', 'null'] })],
    ['f() next: removed', api({}, '#List'), result({})],
  ])('reports "%s"', (line, before, after) => {
    expect(breaksOf(before, after)).toEqual([line]);
  });

  it.each([
    ['an optional argument', api({}), api({ '0?': 'string' })],
    ['a variant that is split by its tag', options({ kind: AB }), api({ 0: A_OR_B })],
    ['a wider option', options({ a: AB }), options({ 'a?': 'string', 'b?': AB })],
    ['a new field and variant in a result', result({ a: '"a"' }), result({ a: AB, b: AB })],
    ['a recursive type that lost its name', api({}, '#List'), result({ 'next?': '#List' })],
  ])('accepts %s', (_, before, after) => {
    expect(breaksOf(before, after)).toEqual([]);
  });
});
