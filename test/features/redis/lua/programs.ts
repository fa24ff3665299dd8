/**
 * Generates Lua programs that end, and whose result shows everything that they computed, including
 * their errors. The programs avoid what differs between two Redis servers or what the manual lists
 * as a difference: addresses, the sign of NaN, and the last bit of transcendental functions.
 */

import type { Prng } from '../../../../src/lab/simulator/base/prng.ts';

const PRELUDE = `local out = {}
local function show(v, depth)
  if type(v) == 'number' then return v ~= v and 'NaN' or string.format('%.17g', v) end
  if type(v) == 'string' then return '"' .. v:sub(1, 300) .. '"' end
  if type(v) == 'function' then return 'function' end
  if type(v) ~= 'table' then return tostring(v) end
  if depth > 2 then return '...' end
  local parts = {#v}
  for key, item in pairs(v) do parts[#parts + 1] = show(key, 3) .. '=' .. show(item, depth + 1) end
  return '{' .. table.concat(parts, ',') .. '}'
end
local function log(...)
  local parts = {select('#', ...)}
  for i = 1, select('#', ...) do parts[i + 1] = show(select(i, ...), 0) end
  out[#out + 1] = table.concat(parts, ' ')
end
local function several(...) return ... end
local function real(x) return x == x and x or 7 end
local meta = {}
for _, event in ipairs{'add', 'sub', 'mul', 'div', 'mod', 'pow', 'unm', 'concat', 'call', 'index', 'newindex', 'lt', 'eq'} do
  meta['__' .. event] = function(a, b) log(event, type(a), type(b)) return #event end
end
local object, other = setmetatable({}, meta), setmetatable({}, meta)
local n1, n2, s1, s2, t1, t2 = 3, 0.5, 'hello world', '10', {10, 20, 30}, {a = 1}
`;

const words = (text: string): string[] => text.split(/\s+/);

// Lua shares one constant between 0 and -0, so only an operation at run time may produce -0.
const NUMBERS =
  words(`1 2 3 5 7 10 16 31 32 100 127 128 255 256 65536 0.5 0.1 2.5 0.125 1e15 1e14 1e-5
  123456.789 0xff 2147483647 4294967296 9007199254740993 1e100 1e21 .25 3. 1E+2 99999999999999.5`);
const STRINGS = [
  ...words(String.raw`'' 'a' "b" 'abc' '10' '0x1F' '1e2' '-3' '2.50' 'a,b,,c' 'key:12:x' '\200\255'
    'a\0b' '\n\t\\\"' [[x]] [==[a]]b]==] 'f(a(b)c)d' 'AbC' '%d' 'a/b' '\65\066' 'inf' '1e' '5x'`),
  "' 12 '",
  "'THE (quick) fox 42'",
];
const PATTERN_ITEMS =
  words(`a b . . %a %d %s %w %p %u %l %x %c %z %A %S %. [a-c] [^,] [%d:] []] [a-]
  , : o l`);
const PATTERN_ODDITIES = words('() %b() %f[%w] %1 $ ^ ( ) [ % * %f %b %0');
const JSON_PIECES =
  words(String.raw`{ } [ ] , : "a" "\\u00e9\\ud83d\\ude00" "\\n\\/" "\\u12" "\\q" " 1 -2.5e3 0x1f 01 +1
  - true false null nul inf 12345678901234567890 {"k":[1,{}],"j":null} [1,2,3]`);
const STRUCT_OPTIONS = words('b B h H i I l L i3 I2 i8 I12 f d x < > ! !4 !3 s c c2 c0 ?');

export function randomProgram(prng: Prng): string {
  const generator = new Generator(prng);
  const steps = Array.from(
    { length: 12 },
    () => `log(pcall(function(...)\n${generator.statement(2)}\nend, 1, nil, 'v'))`,
  );
  return `${PRELUDE}${steps.join('\n')}\nlog(n1, n2, s1, s2, t1, t2)\nreturn out`;
}

class Generator {
  private readonly prng: Prng;

  constructor(prng: Prng) {
    this.prng = prng;
  }

  /** Replaces each placeholder of a template, such as `$n`, by random source of that kind. */
  private expand(templates: readonly string[], depth: number): string {
    const { prng } = this;
    return prng.pick(templates).replace(/\$(\w)/g, (_, kind: string) => {
      if ('nst'.includes(kind) && prng.chance(0.02)) return `(${this.any(0)})`;
      const makers: Record<string, () => string> = {
        n: () => this.number(depth - 1),
        s: () => this.string(depth - 1),
        t: () => this.table(depth - 1),
        a: () => this.any(depth - 1),
        m: () => this.multiple(depth - 1),
        b: () => this.statement(depth - 1),
        i: () => String(prng.int(-3, 9)),
        k: () => this.expand(['$i', '$i', '$s', "'a'", "'name'", '2.5', 'true', '100'], 0),
        p: () => this.pattern(),
        f: () => this.format(),
        j: () => `'${this.several(1, 5, () => prng.pick(JSON_PIECES)).join(prng.pick(['', ' ']))}'`,
        u: () => `'${this.several(1, 3, () => prng.pick(STRUCT_OPTIONS)).join('')}'`,
        o: () => prng.pick(['+', '-', '*', '/', '%']),
        c: () => prng.pick(['==', '~=', '<', '<=', '>', '>=']),
      };
      return makers[kind]!();
    });
  }

  private several(min: number, max: number, make: () => string): string[] {
    return Array.from({ length: this.prng.int(min, max) }, make);
  }

  statement(depth: number): string {
    const simple = [
      ...Array.from({ length: 8 }, () => 'log($m)'),
      'log($a, $m)',
      'n1 = $n',
      'n2, s1 = $n, $s',
      's2 = $s',
      't1 = $t',
      't2[$k] = $a',
      't1[$i] = $a',
      't1[#t1 + 1] = $a',
      't1[$i], t2.x, t1[$i] = $m',
      'table.insert(t1, $a)',
      'table.insert(t1, $i, $a)',
      'object[$k] = $a',
      'local a, b, c = $m log(a, b, c)',
      "local s = $s for i = 1, $i do s = s .. i s = s .. $s .. '-' end log(s)",
      'local t = {} for i = 1, 40 do t[(i * $i) % 23] = i % $i ~= 1 and i or nil end log(t)',
      "local t = {} for i = 1, $i * 4 do t['k' .. i] = i end t.k2 = nil t[$k] = 1 log(t)",
      'local t = {} for i = 1, 30 do t[i] = {i * $i % 7, i} end table.sort(t, function(a, b) return a[1] $c b[1] end) log(t)',
      'local t = $t table.sort(t) log(t)',
      'for a, b in string.gmatch($s, $p) do log(a, b) end',
      'error($s, $i % 3)',
      'math.randomseed($i) log(math.random(), math.random(100), math.random($i, $i))',
    ];
    const nested = [
      'if $a then $b elseif $n $c $n then $b else\n$b end',
      'for i = $i, $i do log(i) $b end',
      'for i = $i, 0, -2.5 do local n1 = i $b end',
      'for k, v in pairs($t) do log(k, v) end',
      'for i, v in ipairs({$a, $a, $m}) do $b if $a then break end end',
      'for k, v in next, $t do log(k) end',
      'local i = 0 while i < $i do i = i + 1 $b end',
      'local i = 0 repeat local done = i > 1 i = i + 1 $b until done',
      'do local s1, t1 = $s, $t $b end\n$b',
      'local fs = {} for i = 1, 3 do fs[i] = function() i = i + $n return i end end log(fs[1](), fs[1](), fs[3]())',
      'local function f(n, ...) if n <= 0 then return ... end return f(n - 1, n, ...) end log(f($i, $m))',
      'local t = {v = $a} function t:get(x, ...) $b return self.v, x, ... end log(t:get($m))',
      'log(xpcall(function(...) $b end, function(e) return {e} end))',
    ];
    return this.expand(
      depth > 0 && this.prng.chance(0.4) ? nested : simple,
      3 - Math.sign(2 - depth),
    );
  }

  private number(depth: number): string {
    if (depth <= 0 || this.prng.chance(0.3)) {
      return this.prng.chance(0.4) ? this.prng.pick(['n1', 'n2']) : this.prng.pick(NUMBERS);
    }
    return this.expand(
      [
        ...words(`real(-n1) #$s #$t math.floor($n) math.ceil($n) math.abs($n) math.max($n,$n,$i)
          math.min($n,$n) real(math.sqrt($n)) real(math.fmod($n,$n)) math.ldexp($n,$i) bit.tobit($n)
          bit.band($n,$n) bit.bor($n,$i) bit.bxor($n,$n) bit.lshift($n,$i) bit.rshift($n,$i)
          bit.arshift($n,$i) bit.rol($n,$i) bit.ror($n,$i) bit.bnot($n) bit.bswap($n) table.maxn($t)
          (2^$i) (10^$i) real(s2*$n)`),
        'real($n $o $n)',
        'real($n $o $n $o n2)',
        'real(n1 $o $n)',
      ],
      depth,
    );
  }

  private string(depth: number): string {
    if (depth <= 0 || this.prng.chance(0.3)) {
      return this.prng.chance(0.3) ? this.prng.pick(['s1', 's2']) : `(${this.prng.pick(STRINGS)})`;
    }
    return this.expand(
      [
        ...words(`tostring($n) type($a) string.sub($s,$i,$i) string.sub($s,$i) string.upper($s)
          string.lower($s) string.reverse($s) string.rep($s,$i%3) bit.tohex($n,$i) string.char(65,$i)
          table.concat($t,$s) cjson.encode($a) cjson.encode($t) cmsgpack.pack($t) cmsgpack.pack($n,$a)
          struct.pack($u,$n,$n,$s) s1:sub($i) $f $f`),
        '($s .. $s)',
        '($s .. $n .. $s)',
      ],
      depth,
    );
  }

  private table(depth: number): string {
    if (depth <= 0) return this.prng.pick(['t1', 't2', '({})', '({3, 1, 2})', "({'b', 'a'})"]);
    const items = ['$n', '$s', '$a', 'nil', '$m', 'x = $a', 'name = $s', 'id = $n', '[$k] = $a'];
    const kinds = this.prng.pick([items, items.slice(0, 2), items.slice(0, 5), items.slice(5)]);
    const count = this.prng.chance(0.05) ? 60 : 5;
    return `({${this.several(0, count, () => this.expand(kinds, count > 5 ? 1 : depth)).join(', ')}})`;
  }

  private any(depth: number): string {
    const simple = ['nil', 'true', 'false', '$n', '$s', '$n', '$s', 'cjson.null'];
    const compound = [
      ...words('$t $t t1[$i] t2.a t2[$k] ($m) object.x -object object(1) t2.a.b'),
      ...['$n $c $n', '$s $c $s', '($a) $c ($a)', 'object $c other', 'not ($a)', '$a and $a or $a'],
      ...['object $o $n', '$s .. object', 's1 .. t2.none', 'n1 + t2.none', '$a or $a'],
    ];
    return this.expand(
      depth > 0 && this.prng.chance(0.6) ? compound : simple,
      depth + 1 - Math.sign(depth),
    );
  }

  private multiple(depth: number): string {
    return this.expand(
      words(`$a $n $s $s $t ... several($a,$a) several() select($i,$a,$a,$a) select('#',...) unpack($t)
        unpack($t,$i,$i) string.byte($s,$i,$i) string.find($s,$p) string.find($s,$p,$i)
        string.find($s,$s,$i,true) string.match($s,$p) s1:match($p,$i) string.gsub($s,$p,'<%0%1>')
        string.gsub($s,$p,$s,$i) s1:gsub($p,string.upper) string.gsub($s,$p,{a=1,l=false,o={}})
        tonumber($s) tonumber($s,16) tonumber($n,$i) math.modf($n) math.frexp($n) next($t)
        table.remove(t1) table.remove(t1,$i) rawget($t,$k) rawequal($a,$a) assert($a,$s)
        cjson.decode($j) cjson.decode($j) cjson.decode(cjson.encode($t)) cmsgpack.unpack(cmsgpack.pack($t,$a))
        cmsgpack.unpack($s) cmsgpack.unpack_limit($s,$i,$i) struct.size($u) struct.unpack($u,$s)
        struct.unpack($u,'abcdefghijklmnop\\0qrstuvwxyz',$i%5+1) getmetatable($a)==meta`),
      Math.max(depth, 0),
    );
  }

  private pattern(): string {
    const { prng } = this;
    const item = (): string => {
      if (prng.chance(0.1)) return prng.pick(PATTERN_ODDITIES);
      const text = prng.pick(PATTERN_ITEMS) + prng.pick(['', '', '*', '+', '-', '?']);
      return prng.chance(0.25) ? `(${text})` : text;
    };
    return `'${prng.chance(0.15) ? '^' : ''}${this.several(0, 3, item).join('')}'`;
  }

  private format(): string {
    const { prng } = this;
    const conversion = prng.pick(words('d d i u o x X e E f f g g G c s s q y'));
    const flags = this.several(0, 2, () => prng.pick(['-', '+', ' ', '#', '0'])).join('');
    const size =
      prng.pick(['', '', '5', '12']) + prng.pick(['', '', '.0', '.1', '.2', '.14', '.30']);
    const value = 'sq'.includes(conversion) ? this.string(0) : this.number(2);
    return `string.format('[%${flags}${size}${conversion}]%%', ${value})`;
  }
}

/** Damages a program in a few places, which mostly gives syntax errors. */
export function mutated(source: string, prng: Prng): string {
  const pieces = [
    ...words(`end ( ) { } [ ] [[ ]] [= --[[ -- " ' \\ \\300 = == ~ , ; : . .. ... 1e 0x local function
      break return for in if then until # x`),
    ...['\n', '\r\n', ' ', '\x01', '\xe9', ''],
  ];
  let text = source;
  for (let count = prng.int(1, 2); count > 0; count--) {
    const at = prng.int(0, text.length);
    text = text.slice(0, at) + prng.pick(pieces) + text.slice(at + prng.pick([0, 0, 1, 4]));
  }
  return text;
}
