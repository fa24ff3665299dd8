/** FUNCTION and FCALL, compared with Redis 8, and what their calls keep, compared with Redis 7.4. */

import { test } from 'vitest';

import { sweep } from '../../../support/sweep.ts';
import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.ts';
import { FUNCTIONS } from './differential/generators/functions.ts';
import { localExchange } from './differential/local-exchange.ts';
import { randomDialogue } from './differential/random-dialogue.ts';
import { libraryOf } from './function-scenarios.ts';
import { LocalRedis } from './local-redis.ts';

/** The seeds after the first two need a running Redis. */
const SEEDS = Array.from({ length: sweep({ part: 2, whole: 12 }) }, (_, seed) => seed);

test.each(SEEDS)('the random commands of seed %i get the replies of Redis', (seed) => {
  const local = new LocalRedis();
  local.protocol = seed % 2 === 0 ? 2 : 3;
  local.wallMs = FIXED_START_MS;
  const options = { seed: `functions ${seed}`, stepCount: 1_000, generators: [FUNCTIONS] };
  return expectRepliesOfRedis(localExchange(local), {
    protocol: local.protocol,
    version: '8',
    dialogueAt: (startMs) => randomDialogue(startMs, options),
    recording: seed < 2 ? `functions-resp${local.protocol}` : undefined,
  });
});

/** The top level of a library, and a function that changes its variables. */
const STATEFUL = [
  ['local n = 0', 'n = n + 1 return n'],
  ['local n = 0', "n = n + 1 if n == 2 then error('two') end return n"],
  ['local t = {a = {n = 0}}', 't.a.n = t.a.n + 19.99 return redis.call("echo", t.a.n)'],
  ['local t = {}', 'table.insert(t, args) t[args[1] .. #t] = #t return {t, t[args[1] .. 1]}'],
  ['local t = {}', 'local n = t.n or 1 setmetatable(t, {__index = {n = n + 1}}) return n'],
  ["local digits = ('1234'):gmatch('.')", 'return digits()'],
  ['local a, b = {}, {} local t = {[a] = 0, [b] = 1}', 't[b] = t[b] * 2 return {t[a], t[b]}'],
  [
    'local t = {}',
    'local k = {} t[k] = 1 local n = 0 for k in pairs(t) do n = n + t[k] end return n',
  ],
  [
    'local next',
    'next = next or loadstring("local n = 0 return function() n = n + 1 return n end")() return next()',
  ],
  [
    'local json',
    'if not json then json = cjson.new() json.encode_number_precision(2) end return json.encode(1 / 3)',
  ],
  [
    'local isSet',
    'if not isSet then isSet = cjson.encode_number_precision(4) math.randomseed(7) end return {cjson.encode(1 / 3), math.random(1e6)}',
  ],
] as const;

test('calls keep the variables and the settings that they keep in Redis', () => {
  const call = ['FCALL', 'f', '0', 'an argument that is long enough to be a slice'];
  // The garbage causes a measurement of the variables after each call, which must not change them.
  const batches = ['', "local garbage = ('x'):rep(1e5) "].flatMap((garbage) =>
    STATEFUL.map(([top, body]) => {
      const load = ['FUNCTION', 'LOAD', 'REPLACE', libraryOf('f', garbage + body, top)];
      return [load, call, call, ['FLUSHALL'], call, load, call, ['FUNCTION', 'FLUSH']];
    }),
  );
  const probe = 'return {cjson.encode(1 / 3), math.random(1e6)}';
  batches.push([
    ['EVAL', 'cjson.encode_number_precision(3) math.randomseed(5)', '0'],
    ['EVAL', probe, '0'],
    ['FUNCTION', 'LOAD', libraryOf('f', probe)],
    call,
    ['EVAL_RO', probe, '0'],
  ]);
  const local = new LocalRedis();
  local.wallMs = FIXED_START_MS;
  return expectRepliesOfRedis(localExchange(local), {
    protocol: 2,
    version: '7.4',
    dialogueAt: () => ({ batches }),
    recording: 'function-variables',
  });
});
