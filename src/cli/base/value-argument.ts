/**
 * Parses values and numbers from the command line.
 *
 * A value reads back exactly as it was typed: a canonical decimal integer is a number (or an error,
 * if it exceeds 64 bits), and everything else is text, including `007` and `3.14`. A value that is
 * malformed or too large is rejected here, before anything is sent (R5).
 */

import { MAX_U64, checkValue, parseU64 } from '../../core/client/index.ts';
import type { Value } from '../../core/client/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { MAX_PID } from '../../core/base/limits.ts';
import { quoteForMessage } from '../terminal/output.ts';

/** A canonical decimal integer. Leading zeros are excluded because they would not read back. */
const DIGITS = /^(?:0|[1-9]\d*)$/;

/** Parses a value. If `isText` is set, digits are text as well. */
export function typedValue(text: string, isText = false): Value {
  if (isText || !DIGITS.test(text)) return checked({ kind: 'text', value: text });
  const value = parseU64(text);
  if (value !== undefined) return { kind: 'u64', value };
  const message = `${quoteForMessage(text)} is too large: a number is at most ${MAX_U64}`;
  throw new OmnikvError('OMNIKV_INVALID_VALUE', message, {
    suggestions: ['--text stores the digits as text'],
  });
}

/** Parses an argument that must be a u64. */
export function numberArgument(text: string): bigint {
  const value = parseU64(text);
  if (value !== undefined) return value;
  const message = `${quoteForMessage(text)} is not a whole number from 0 to ${MAX_U64}`;
  const plain = text.replace(/^0+(?=\d)/, '');
  const isPadded = plain !== text && DIGITS.test(plain);
  const suggestions = isPadded ? [`write ${plain}`] : ['plain digits, without a sign or a point'];
  throw new OmnikvError('OMNIKV_INVALID_VALUE', message, { suggestions });
}

/** Decodes the bytes of a file or of standard input as a UTF-8 text value. */
export function decodeText(bytes: Uint8Array): Value {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
    return checked({ kind: 'text', value: text });
  } catch (cause) {
    if (cause instanceof OmnikvError) throw cause;
    throw new OmnikvError('OMNIKV_INVALID_VALUE', 'the input is not valid UTF-8 text', {
      suggestions: ['without --text it is stored as bytes'],
      cause,
    });
  }
}

export function checked(value: Value): Value {
  const violation = checkValue(value);
  if (violation !== undefined) throw new OmnikvError(violation.code, violation.message);
  return value;
}

/** Parses a non-negative safe integer without a sign, a fraction or a leading zero. */
export function parseWholeNumber(text: string): number {
  const value = /^(0|[1-9]\d{0,15})$/.test(text) ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(value)) {
    throw new OmnikvError('OMNIKV_USAGE', `${quoteForMessage(text)} is not a whole number`, {
      suggestions: ['plain digits, without a sign or a point'],
    });
  }
  return value;
}

export function parsePid(text: string): number {
  const pid = parseWholeNumber(text.replace(/^node(?=\d)/, ''));
  if (pid < 1 || pid > MAX_PID) {
    throw new OmnikvError(
      'OMNIKV_UNKNOWN_NODE',
      `${text} is not a node: nodes are numbered from 1`,
    );
  }
  return pid;
}
