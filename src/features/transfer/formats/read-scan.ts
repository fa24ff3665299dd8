/**
 * Reads the text output of `omnikv scan`: a key, a tab, and a number, a JSON string or base64.
 */

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import { parseJson } from '../../../core/base/json.ts';
import type { Value } from '../../../core/store/kv/model/value.ts';
import { FormatError, valueOfKind, type RecordSink } from './record.ts';
import { forEachLine, type TextChunks } from './text-input.ts';

const SCAN_LINE = /^([^\t"][^\t]*)\t(\d+|".*"|base64:[\w+/=]*)$/s;
const ADVICE = advice`to write every key and value in a form that import restores exactly: ${omnikv`export`}`;

/**
 * Whether every line has the form of scan output. Returns false if every value is a number, because
 * the TSV reader then gives the same result.
 */
export function isScanOutput(lines: readonly string[]): boolean {
  const values = lines.map((line) => SCAN_LINE.exec(line)?.[2]);
  const isScan = values.every(
    (text) => text !== undefined && (!text.startsWith('"') || parseJson(text) !== undefined),
  );
  return isScan && values.some((text) => /^\D/.test(text ?? ''));
}

export async function readScan(chunks: TextChunks, sink: RecordSink): Promise<void> {
  await forEachLine(chunks, (text, line) => {
    if (text.trim() === '') return;
    const [, key, value = ''] = SCAN_LINE.exec(text) ?? [];
    if (key === undefined || (value.startsWith('"') && parseJson(value) === undefined)) {
      const message = 'the file begins like the output of omnikv scan, but this line differs';
      throw new FormatError(line, message, '--format tsv reads the file as a table', ADVICE);
    }
    if (key.includes('\\')) {
      const message = 'a backslash in a key from omnikv scan may or may not be an escape';
      throw new FormatError(line, message, ADVICE, '--format tsv keeps the backslash');
    }
    sink.add({ key, value: parseValue(value, line) }, line);
  });
}

function parseValue(text: string, line: number): Value {
  if (text.startsWith('"')) return { kind: 'text', value: JSON.parse(text) as string };
  if (text.startsWith('base64:')) return valueOfKind('bytes', text.slice('base64:'.length), line);
  return valueOfKind('u64', text, line);
}
