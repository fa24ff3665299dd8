/** `string.format`, which follows C's `printf`. */

import { failOnArgument, numberArgument, stringArgument } from '../runtime/arguments.ts';
import { allocateString, charge, chargeComparison, STRING_BYTES } from '../runtime/meter.ts';
import { formatMagnitude, isNegative, toInteger, toUnsigned } from '../runtime/numbers.ts';
import { fail } from '../runtime/stack.ts';
import { beforeZero, StringBuilder } from '../runtime/strings.ts';
import type { Value } from '../runtime/values.ts';

interface Directive {
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
  readonly conversion: string;
}

const DIRECTIVE = /([-+ #0]{0,6})(\d{0,2})(?:\.(\d{0,2}))?([^]?)/y;
const QUOTED = new Map(
  Object.entries({ '"': '\\"', '\\': '\\\\', '\n': '\\\n', '\r': '\\r', '\0': '\\000' }),
);

export function format(args: Value[]): string {
  const template = stringArgument(args, 0);
  chargeComparison(template.length);
  const output = new StringBuilder();
  let used = 0;
  let at = 0;
  for (let mark = template.indexOf('%'); mark >= 0; mark = template.indexOf('%', at)) {
    output.add(template.slice(at, mark));
    if (template.charAt(mark + 1) === '%') {
      output.add('%');
      at = mark + 2;
      continue;
    }
    if (++used >= args.length) failOnArgument(used, 'no value');
    charge(16);
    DIRECTIVE.lastIndex = mark + 1;
    const [, flags = '', width = '', precision, conversion = ''] = DIRECTIVE.exec(template)!;
    at = DIRECTIVE.lastIndex;
    if (flags.length > 5) fail('invalid format (repeated flags)');
    if (conversion >= '0' && conversion <= '9')
      fail('invalid format (width or precision too long)');
    const directive = {
      flags,
      width: Number(width),
      precision: precision === undefined ? undefined : Number(precision),
      conversion,
    };
    output.add(convert(directive, args, used));
  }
  output.add(template.slice(at));
  return output.finish();
}

function convert(directive: Directive, args: Value[], at: number): string {
  const { conversion, precision } = directive;
  switch (conversion) {
    case 'd':
    case 'i': {
      const value = toInteger(numberArgument(args, at));
      const magnitude = Math.abs(value);
      charge(10);
      const digits = String(Number.isSafeInteger(magnitude) ? magnitude : BigInt(magnitude));
      return padInteger(directive, signOf(directive, value < 0), digits);
    }
    case 'o':
    case 'u':
    case 'x':
    case 'X':
      return convertUnsigned(directive, toUnsigned(numberArgument(args, at)));
    case 'e':
    case 'E':
    case 'f':
    case 'g':
    case 'G':
      return convertFloat(directive, numberArgument(args, at));
    case 'c': {
      const value = numberArgument(args, at);
      const byte = Math.abs(value) < 2 ** 31 ? value & 255 : 0;
      return beforeZero(pad(directive, '', String.fromCharCode(byte), false));
    }
    case 's': {
      const text = stringArgument(args, at);
      // Lua copies a long string whole, including its zero bytes.
      if (precision === undefined && text.length >= 100) return text;
      return pad(directive, '', beforeZero(text.slice(0, precision)), false);
    }
    case 'q':
      return quote(stringArgument(args, at));
    default:
      return fail(`invalid option '%${beforeZero(conversion)}' to 'format'`);
  }
}

function convertUnsigned(directive: Directive, value: bigint): string {
  const { conversion, flags, precision = 0 } = directive;
  charge(12);
  const digits = value.toString(conversion === 'o' ? 8 : conversion === 'u' ? 10 : 16);
  const isAlternate = flags.includes('#');
  if (conversion === 'o' && isAlternate) {
    if (value === 0n) return padInteger(directive, directive.precision === 0 ? '0' : '', digits);
    return padInteger(directive, '', digits.length < precision ? digits : `0${digits}`);
  }
  const prefix = isAlternate && conversion !== 'u' && value !== 0n ? '0x' : '';
  const text = padInteger(directive, prefix, digits);
  return conversion === 'X' ? text.toUpperCase() : text;
}

function convertFloat(directive: Directive, value: number): string {
  const { conversion, flags, precision = 6 } = directive;
  const style = conversion.toLowerCase() as 'e' | 'f' | 'g';
  const digits = formatMagnitude(Math.abs(value), style, precision, flags.includes('#'));
  const text = pad(directive, signOf(directive, isNegative(value)), digits, Number.isFinite(value));
  return style === conversion ? text : text.toUpperCase();
}

function signOf({ flags }: Directive, isMinus: boolean): string {
  if (isMinus) return '-';
  if (flags.includes('+')) return '+';
  return flags.includes(' ') ? ' ' : '';
}

function padInteger(directive: Directive, prefix: string, digits: string): string {
  const { precision } = directive;
  if (precision === undefined) return pad(directive, prefix, digits, true);
  return pad(directive, prefix, (digits === '0' ? '' : digits).padStart(precision, '0'), false);
}

function pad(
  { flags, width }: Directive,
  prefix: string,
  body: string,
  canUseZeros: boolean,
): string {
  if (width === 0) return prefix + body;
  charge(20);
  allocateString(8 * STRING_BYTES);
  if (flags.includes('-')) return (prefix + body).padEnd(width);
  if (canUseZeros && flags.includes('0')) return prefix + body.padStart(width - prefix.length, '0');
  return (prefix + body).padStart(width);
}

function quote(text: string): string {
  charge(2 * text.length);
  const output = new StringBuilder();
  let start = 0;
  for (let at = 0; at < text.length; at++) {
    const escape = QUOTED.get(text.charAt(at));
    if (escape === undefined) continue;
    output.add(text.slice(start, at));
    output.add(escape);
    start = at + 1;
  }
  return `"${output.finish()}${text.slice(start)}"`;
}
