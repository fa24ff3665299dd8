import { describe, expect, test } from 'vitest';

import { compile, readOnlyTableOf } from '../../../../src/features/redis/lua/index.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../support/sweep.ts';
import { HOSTILE_SCRIPTS } from './hostile-scripts.ts';
import { mutated, randomProgram } from './programs.ts';
import { CountingMeter, OverBudget, run, sandbox } from './run.ts';

describe('a script', () => {
  test.each([
    'x = 1',
    '_G.type = nil',
    'rawset(_G, "x", 1)',
    'setmetatable(_G, nil)',
    'getmetatable(_G).__index = nil',
    'getmetatable("").__index = {}',
    'string.rep = nil',
    'host.version = 2',
    'table.insert(math, 1)',
    'setmetatable({}, {__newindex = cjson}).x = 1',
  ])('cannot change what it shares with others by %s', (source) => {
    expect(run(source)).toMatch(/^error: .*Attempt to modify a readonly table$/);
  });

  test.each(['os', 'io', 'debug', 'require', 'print', 'setfenv', 'constructor', '__proto__'])(
    'finds no global %s',
    (name) => {
      expect(run(`return ${name}`)).toBe(
        `error: s:1: Script attempted to access nonexistent global variable '${name}'`,
      );
    },
  );

  test('leaves nothing for the next one, however it ends', () => {
    const probe = 'return cjson.encode(1 / 3) .. math.random() .. tostring({}) .. tostring(INPUT)';
    const before = run(probe);
    const meddle = 'cjson.encode_number_precision(2) math.randomseed(5) tostring({})';
    run(meddle, undefined, 'secret');
    run(`${meddle} local function f() f() end f()`);
    expect(() =>
      run(`${meddle} pcall(function() while 1 do end end)`, new CountingMeter(1e4)),
    ).toThrow(OverBudget);
    expect(run(probe)).toBe(before);
  });

  test('gives the same result for the same work each time that it runs', () => {
    const compiled = compile(
      `local n = 0 local function f() n = n + INPUT end f() f() return n`,
      '=s',
      new CountingMeter(),
    );
    if (compiled.kind !== 'done') throw new Error('the script is invalid');
    const runs = [1, 1, 5].map((input) => {
      const meter = new CountingMeter();
      const outcome = sandbox.run(compiled.value, {
        meter,
        globals: { INPUT: input },
        seed: () => 0,
      });
      return [outcome, meter.work];
    });
    const work = runs[0]![1];
    expect(runs).toEqual([2, 2, 10].map((value) => [{ kind: 'done', value }, work]));
  });

  test('can build a long string by appending to a local variable', () => {
    expect(run("local s = '' for i = 1, 1e5 do s = s .. i .. ',' end return #s")).toBe('588895');
  });
});

describe('the budget', () => {
  test.each(Object.entries(HOSTILE_SCRIPTS))('stops %s', (_name, source) => {
    const meter = new CountingMeter(sweep({ part: 400_000, whole: 10_000_000 }));
    expect(() => run(source, meter)).toThrow(OverBudget);
  });

  test.each([
    'local function f(...) f(...) end f(unpack({}, 1, 7000))',
    'local function f(...) pcall(f, ...) end f(unpack({}, 1, 7000))',
    "loadstring('local function f() return {f()' .. (',1'):rep(5000) .. '} end f()')()",
  ])('counts the lists that a recursion holds in %s', (source) => {
    expect(() => run(source, new CountingMeter(Infinity, 2 ** 23))).toThrow('memory');
  });

  test('counts memory before it is allocated', () => {
    expect(() => run("('x'):rep(2^31 - 1)", new CountingMeter(Infinity))).toThrow('memory');
  });
});

describe('nesting', () => {
  test('allows 900 levels of plain recursion, and 1,000 levels of JSON', () => {
    const sum = 'local function f(n) if n == 0 then return 0 end return 1 + f(n - 1) end';
    expect(run(`${sum} return f(900)`)).toBe('900');
    const json = "local s = ('['):rep(1000) .. '1' .. (']'):rep(1000)";
    expect(run(`${json} return cjson.encode(cjson.decode(s)) == s`)).toBe('true');
  });

  test.each([
    'f()',
    'return 1 + f()',
    'return {f()}',
    'return {a = {1, [2] = f()}}',
    'local a, b = 1, select(1, f())',
    "return 'a' .. 'b' .. f()",
    'for _ in pairs{1} do for _ in ipairs{1} do f() end end',
    'for _ in f do end',
    'for i = 1, 2 do while not f() do end end',
    'local t = {} t.a, t.b = f()',
    'local t = {f = f} t:f()',
    'return setmetatable({}, {__index = f}).x',
    'return setmetatable({}, {__add = f}) + 1',
    'setmetatable({}, {__call = f})()',
    "local s = 'a' s = s .. 'b' .. setmetatable({}, {__concat = f}) .. 'c'",
    'local t = {__lt = f} return setmetatable({}, t) <= setmetatable({}, t)',
    'tostring(setmetatable({}, {__tostring = f}))',
    'error(select(2, pcall(f)), 0)',
    'error(select(2, xpcall(f, tostring)), 0)',
    "('a'):gsub('.', f)",
    'table.sort({1, 2}, f)',
    'table.foreach({1}, f)',
    'error(select(2, load(f)), 0)',
    `return ${'1 + ('.repeat(20)} f() ${')'.repeat(20)}`,
    `return f() ${'+ 1'.repeat(40)}`,
  ])('ends a recursion through %s with an error that pcall catches', (body) => {
    expect(run(`local function f() ${body} end return select(2, pcall(f))`)).toMatch(
      /^(s:1: )?(stack overflow|error in error handling)$/,
    );
  });

  test.each([
    ['parentheses', `return ${'('.repeat(1e4)}`],
    ['tables', `return ${'{'.repeat(1e4)}`],
    ['blocks', 'do '.repeat(1e4)],
    ['functions', 'return function() '.repeat(1e4)],
    ['unary operators', `return ${'not '.repeat(1e4)} 1`],
    ['a chain of operators', `return 1 ${'+ 1'.repeat(1e4)}`],
    ['a chain of calls', `type${'()'.repeat(1e4)}`],
    ['a chain of fields', `return _G${'._G'.repeat(1e4)}`],
  ])('of %s is limited in source', (_name, source) => {
    expect(run(source)).toBe('error: s:1: chunk has too many syntax levels');
  });

  test.each([
    ["cmsgpack.unpack(('\\145'):rep(1e5))", 'stack overflow'],
    ["cjson.decode_max_depth(1e9) cjson.decode(('['):rep(1e5))", 'stack overflow'],
    ['local t = {} t[1] = t cjson.encode_max_depth(1e9) cjson.encode(t)', 'stack overflow'],
    ["('a'):rep(1e4):find(('a?'):rep(1e4))", 'pattern too complex'],
    ['local t = {} setmetatable(t, {__index = t}) return t.x', 'loop in gettable'],
  ])('is limited in %s', (source, message) => {
    expect(run(source)).toBe(`error: s:1: ${message}`);
  });

  test('never lets an overflow of the engine escape, or be caught by the script', () => {
    const recurse = (): number => 1 + recurse();
    expect(run('return pcall(INPUT.recurse)', undefined, readOnlyTableOf({ recurse }))).toBe(
      'exhausted: Maximum call stack size exceeded',
    );
    expect(run('return 1')).toBe('1');
  });
});

describe('fuzzing', () => {
  /** Anything but a result, a Lua error or the end of the budget is a fault of the interpreter. */
  function outcomeOf(source: string, input?: string): string {
    try {
      const result = run(source, new CountingMeter(1_000_000, 2 ** 24), input);
      expect(result, source).not.toMatch(/^exhausted|[^\0-\xff]/);
      return result.startsWith('error: ') ? 'error' : 'done';
    } catch (error) {
      if (error instanceof OverBudget) return 'stopped';
      throw new Error(`${String(error)} in ${source} for ${JSON.stringify(input)}`, {
        cause: error,
      });
    }
  }

  test('finds no damaged program that breaks the interpreter', () => {
    const prng = new Prng('damaged programs');
    const outcomes = Array.from({ length: sweep({ part: 150, whole: 5_000 }) }, () =>
      outcomeOf(mutated(randomProgram(prng), prng)),
    );
    expect(outcomes).toEqual(expect.arrayContaining(['done', 'error']));
  });

  test('finds no arguments that break a library function', () => {
    const names = run(`local names = {} for name, member in pairs(_G) do
      if type(member) == 'function' then names[#names + 1] = name
      elseif type(member) == 'table' and name ~= '_G' then
        for key in pairs(member) do names[#names + 1] = name .. '.' .. key end
      end end return table.concat(names, ' ')`).split(' ');
    const values =
      `nil true 0 1 -1 2 3 0.5 255 2^31 -2^31 2^31-1 2^32+1 2^53 -2^63 2^64 1e308 5e-324 1/0
      -1/0 0/0 '' 'a' '1' INPUT INPUT INPUT INPUT {} {1,2,3} {a={}} {[2^30]=1,1} {3,'a',nil,1} type
      error cjson.null string`.split(/\s+/);
    const pieces = [
      ...'%%[]()^$*+-?.bfdsqcxiI!<>{}":,\\u019 \0\n',
      ...'\x81\x92\xa1\xc1\xcb\xd3\xdb\xdd\xff',
    ];
    const prng = new Prng('library arguments');
    const outcomes = Array.from({ length: sweep({ part: 6_000, whole: 200_000 }) }, () => {
      const args = Array.from({ length: prng.int(0, 4) }, () => prng.pick(values));
      const input = Array.from({ length: prng.int(1, 8) }, () => prng.pick(pieces)).join('');
      return outcomeOf(`return ${prng.pick(names)}(${args.join(', ')})`, input);
    });
    expect(outcomes).toEqual(expect.arrayContaining(['done', 'error']));
  });
});
