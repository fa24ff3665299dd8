import { describe, expect, test } from 'vitest';

import { run } from './run.ts';

/** Evaluates a list of expressions after a prelude, and joins their values. */
function values(expressions: string, prelude = ''): string {
  return run(`${prelude} local function all(...)
    local parts = {} for i = 1, select('#', ...) do parts[i] = tostring((select(i, ...))) end
    return table.concat(parts, ' ') end return all(${expressions})`);
}

describe('the language', () => {
  test.each([
    ['10 / 2, 7 % -3, -2 ^ 2, 2 ^ 3 ^ 2, "10" + 1, 1 .. 2', '5 -2 -4 512 11 12'],
    [
      '1e15, 1e14 - 1, 0.1, 1 / 3, 1 / 0, 0xff',
      '1e+15 99999999999999 0.1 0.33333333333333 inf 255',
    ],
    ['nil or 0 or 1, false and 1, not "", "a" < "B", 1 == "1"', '0 false false false false'],
    ['(unpack{1, 2}), unpack{3, 4}', '1 3 4'],
    ['#{1, nil, 3}, #{n = 1}, #"a\\0b", ({[1] = "a", "b"})[1]', '3 0 3 b'],
    ['select(-1, 1, 2), select("#", nil, nil), (function(...) return arg.n end)(1, 2)', '2 2 2'],
    ['[==[\na]]b]==], "\\65\\x"', 'a]]b Ax'],
  ])('evaluates %s', (expressions, expected) => {
    expect(values(expressions)).toBe(expected);
  });

  test('gives each pass of a loop its own variables, which closures share', () => {
    const prelude = `local get, add = {}, {}
      for i = 1, 2 do get[i] = function() return i end add[i] = function() i = i + 10 end end add[1]()`;
    expect(values('get[1](), get[2]()', prelude)).toBe('11 2');
  });

  test('evaluates the targets of an assignment before it assigns', () => {
    expect(values('i, t[1], t[2]', 'local i, t = 1, {} i, t[i] = 2, "a"')).toBe('2 a nil');
  });

  test('allows fields to be cleared during a traversal', () => {
    const prelude = `local t, n = {1, 2, a = 1, b = 2, c = 3}, 0
      local key = next(t) while key do t[key] = nil n = n + 1 key = next(t, key) end`;
    expect(values('n, next(t)', prelude)).toBe('5 nil');
  });

  test('runs tail calls without a limit on their number', () => {
    expect(
      run('local function f(n) if n > 0 then return f(n - 1) end return n end return f(1e5)'),
    ).toBe('0');
  });

  test('calls metamethods', () => {
    const prelude = `local t = setmetatable({}, {
      __index = function(_, k) return k .. '!' end, __call = function(_, x) return x * 2 end,
      __concat = function() return 'joined' end, __tostring = function() return 'shown' end,
      __newindex = function(t, k, v) rawset(t, k, v + 1) end, __metatable = 'hidden' }) t.n = 1`;
    expect(values('t.x, t(2), 1 .. t, t, t.n, getmetatable(t)', prelude)).toBe(
      'x! 4 joined shown 2 hidden',
    );
  });
});

describe('an error', () => {
  test.each([
    ['local t = {}\nreturn t.a.b', "s:2: attempt to index field 'a' (a nil value)"],
    ['local f\nlocal function g() f() end g()', "s:2: attempt to call upvalue 'f' (a nil value)"],
    [
      'local b = true return 1 + b',
      "s:1: attempt to perform arithmetic on local 'b' (a boolean value)",
    ],
    ['return 1 < "2"', 's:1: attempt to compare number with string'],
    ['local function f() error("x", 2) end\n\nf()', 's:3: x'],
    ['error("x", 0)', 'x'],
    ['("x"):rep({})', "s:1: bad argument #1 to 'rep' (number expected, got table)"],
    ['unpack({}, 1, 8000)', 's:1: too many results to unpack'],
    ['coroutine.wrap(type)', 's:1: coroutines are not supported'],
    ['if 1 then\n\nx x', "s:3: '=' expected near 'x'"],
    ['for i = 1, 2 do\n', "s:2: 'end' expected (to close 'for' at line 1) near '<eof>'"],
    ['goto done', "s:1: '=' expected near 'done'"],
    ['loadstring("error(\'x\')")()', '[string "error(\'x\')"]:1: x'],
  ])('names its cause and place in %j', (source, message) => {
    expect(run(source)).toBe(`error: ${message}`);
  });
});

describe('the libraries', () => {
  test.each([
    [
      "('%d %5.2f %.0f %.0f %x %q'):format(2^53, 0.125, 0.5, 1.5, -1, 'a\"')",
      '9007199254740992  0.12 0 2 ffffffffffffffff "a\\""',
    ],
    ["('key:12'):match('^(%a+):()(%d-)$')", 'key 5 12'],
    ["('f(a(b))'):find('%b()')", '2 7'],
    ["('a b'):gsub('%w', '<%0>')", '<a> <b> 2'],
    ["('\\255a'):upper():byte(1, -1)", '255 65'],
    ["tonumber('0x1p4'), tonumber(' 1 '), tonumber('1x'), tonumber('z', 36)", '16 1 nil 35'],
    ['math.randomseed(10), math.random(1e6), math.random(1e6)', 'nil 878852 795807'],
    ['bit.tobit(2^32 + 1), bit.tohex(bit.rol(0x80000001, 1)), bit.arshift(-8, 1)', '1 00000003 -4'],
    [
      "cjson.encode{1, {a = 1 / 3}, {}, 'a/\\1', [6] = true}",
      '[1,{"a":0.33333333333333},{},"a\\/\\u0001",null,true]',
    ],
    ['cjson.decode(\'"\\\\u00e9"\'):byte(1, 2)', '195 169'],
    ["cjson.decode('[null]')[1] == cjson.null", 'true'],
    ['cmsgpack.pack({1, -1, 256}, 0.5):byte(1, -1)', '147 1 255 205 1 0 202 63 0 0 0'],
    ['cmsgpack.unpack(cmsgpack.pack(-2^40, "a", 0.1))', '-1099511627776 a 0.1'],
    ["struct.unpack('>hBc0s', struct.pack('>hBc0s', -2, 2, 'ab', 'c'))", '-2 ab c 8'],
    ["#struct.unpack('dc0', struct.pack('d', 2 ^ 64))", '0'],
    ...['fmod', 'pow', 'atan2', 'ldexp'].map((name) => [
      `select(2, pcall(math.${name}, {}, {})):match('#%d')`,
      '#2',
    ]),
  ])('evaluate %s', (expressions, expected) => {
    expect(values(expressions)).toBe(expected);
  });
});
