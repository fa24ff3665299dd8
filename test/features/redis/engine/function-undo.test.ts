/** A discarded call leaves no trace in the variables, wherever its budget ends (G63). */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import {
  MAX_LIBRARY_VARIABLE_BYTES,
  MAX_REDIS_ALLOCATED_BYTES,
} from '../../../../src/core/base/limits.ts';
import { sweep } from '../../../support/sweep.ts';
import { COUNTER, libraryOf } from './function-scenarios.ts';
import { LocalRedis } from './local-redis.ts';

const ENDLESS = ['EVAL', 'while true do end', '0'];

/** Every kind of state that can outlast a call. `i` and `j` are small numbers, and `t` is one of the tables. */
const STEPS = [
  'n = n + i',
  't[i] = j',
  't[i] = nil',
  "t['k' .. i] = j",
  "t['k' .. i] = nil",
  't.field = j',
  't[i + 0.5] = {j}',
  "rawset(t, 'k' .. i, j)",
  't[#t + 1] = j',
  'table.insert(t, 1, j)',
  'table.remove(t, 1)',
  'pcall(table.sort, t, function(a, b) return a > b end)',
  "for k = i, i + j do t['k' .. k] = k end",
  'for k = i, i + 4 * j do t[k] = k end',
  'for k in pairs(t) do t[k] = nil j = j - 1 if j < 0 then break end end',
  'setmetatable(t, j % 2 == 0 and {j} or nil)',
  'tables[i % 3 + 1] = {j, x = i}',
  'words()',
  "words = string.rep('a bc ', j):gmatch('%a+')",
  'json.encode_number_precision(j % 14 + 1)',
  'json = cjson.new()',
  'cjson.encode_number_precision(j % 14 + 1)',
  'closure()',
  'local own = j closure = function() own = own + 1 return own end',
  "pcall(function() t[i] = j error('caught') end)",
];

/** `show` also reveals the layout of each table, through the order of `pairs` and through `#`. */
const LIBRARY = `#!lua name=state
local n, json = 0
local tables = {{}, {1, 2, 3, a = 1}, {}}
for k = 1, 200 do tables[3][k] = k tables[3]['k' .. k] = k end
local words = ('one two three four five six'):gmatch('%a+')
local closure = function() return 0 end
local steps = {${STEPS.map((step) => `function(t, i, j) ${step} end`).join(',\n')}}
redis.register_function('change', function(keys, args)
  json = json or cjson.new()
  for at = 1, #args, 4 do
    steps[args[at] + 1](tables[args[at + 1] + 0], args[at + 2] + 0, args[at + 3] + 0)
  end
end)
redis.register_function('show', function()
  local out = {n, words() or '', closure(), json and json.encode(1 / 3) or '', cjson.encode(1 / 3)}
  for _, t in ipairs(tables) do
    out[#out + 1] = '\\n#' .. #t .. ' ' .. (getmetatable(t) or {''})[1]
    for k, v in pairs(t) do out[#out + 1] = k .. '=' .. (type(v) == 'table' and v[1] or v) end
  end
  return table.concat(out, ' ')
end)`;

const step = fc.tuple(
  fc.nat(STEPS.length - 1),
  fc.integer({ min: 1, max: 3 }),
  fc.integer({ min: 1, max: 300 }),
  fc.nat(80),
);
const call = fc.record({
  steps: fc.array(step, { minLength: 1, maxLength: 12 }),
  maxWork: fc.integer({ min: 100, max: 6_000 }),
  memoryBytes: fc.oneof(fc.constant(MAX_REDIS_ALLOCATED_BYTES), fc.nat(40_000)),
  /** Whether the call then runs with the full budget, as after a trial. */
  isRestarted: fc.boolean(),
});

function loaded(code: string): LocalRedis {
  const redis = new LocalRedis();
  redis.run('FUNCTION', 'LOAD', code);
  return redis;
}

it('calls that are cut off at random budgets leave the variables as if they had never run', async () => {
  let cutCount = 0;
  const property = fc.property(fc.array(call, { minLength: 5, maxLength: 25 }), (calls) => {
    const [redis, reference] = [loaded(LIBRARY), loaded(LIBRARY)];
    const fullLimits = redis.limits;
    for (const { steps, isRestarted, ...limits } of calls) {
      const command = ['FCALL', 'change', '0', ...steps.flat().map(String)];
      redis.limits = limits;
      // The loop discards the transaction even if the call itself has fitted its budget.
      expect(redis.exec(command, ENDLESS)).toContain('discarded');
      const isCut = redis.run(...command).includes('discarded');
      cutCount += Number(isCut);
      redis.limits = fullLimits;
      if (isCut && isRestarted) redis.run(...command);
      if (!isCut || isRestarted) expect(reference.run(...command)).toBe('$-1\r\n');
      expect(redis.run('FCALL', 'show', '0')).toBe(reference.run('FCALL', 'show', '0'));
    }
  });
  await fc.assert(property, { numRuns: sweep({ part: 30, whole: 1_000 }) });
  expect(cutCount).toBeGreaterThan(50);
});

it('millions of stores into an old table fit the budget, and can be undone', () => {
  const body = 'for i = 1, args[1] do t[i % 50000 + 1] = i end return t[1]';
  const redis = loaded(libraryOf('f', body, 'local t = {} for i = 1, 50000 do t[i] = 0 end'));
  expect(redis.run('FCALL', 'f', '0', '3000000')).toBe(':3000000\r\n');
  redis.limits = { ...redis.limits, maxWork: 1_000_000 };
  expect(redis.run('FCALL', 'f', '0', '3000000')).toContain('discarded');
  expect(redis.run('FCALL', 'f', '0', '0')).toBe(':3000000\r\n');
});

it('one store into a large old table does not pay for a copy of it', () => {
  const top = "local t = {} for i = 1, 20000 do t['k' .. i] = i end";
  const redis = loaded(libraryOf('f', 't[args[1]] = 1 return 1', top));
  redis.run('FCALL', 'f', '0', 'k1');
  redis.limits = { ...redis.limits, maxWork: 2_000 };
  for (const key of ['k2', 'new']) expect(redis.run('FCALL', 'f', '0', key)).toBe(':1\r\n');
});

it('a discarded load does not reset the variables', () => {
  const redis = loaded(COUNTER);
  redis.run('FCALL', 'f', '0');
  redis.limits = { ...redis.limits, maxWork: 100_000 };
  expect(redis.exec(['FUNCTION', 'LOAD', 'REPLACE', COUNTER], ENDLESS)).toContain('discarded');
  expect(redis.run('FCALL', 'f', '0')).toBe(':2\r\n');
});

it('a discarded call that outgrew the limit of the variables does not reset them', () => {
  const body = "n = n + 1 ballast = ('x'):rep(args[1]) return n";
  const redis = loaded(libraryOf('f', body, 'local n, ballast = 0'));
  redis.run('FCALL', 'f', '0', '0');
  redis.limits = { ...redis.limits, maxWork: MAX_LIBRARY_VARIABLE_BYTES / 2 };
  const oversized = ['FCALL', 'f', '0', String(2 * MAX_LIBRARY_VARIABLE_BYTES)];
  expect(redis.exec(oversized, ENDLESS)).toContain('discarded');
  expect(redis.run('FCALL', 'f', '0', '0')).toBe(':2\r\n');
});

it('a call that ends with a Lua error keeps its changes, like its writes', () => {
  const redis = loaded(COUNTER);
  expect(redis.run('FCALL', 'f', '0', "error('no')")).toMatch(/^-ERR/);
  expect(redis.run('FCALL', 'f', '0')).toBe(':2\r\n');
});
