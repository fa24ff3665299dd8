/**
 * Reads a history (the recorded calls and responses of clients) of any size, line by line, from a
 * file or from standard input (`-`).
 *
 * A recorder that was killed may leave a partial last line, which is skipped and reported. An
 * operation whose result was in that line then has an unknown outcome.
 */

import { advice, omnikv } from '../../core/base/advice/index.ts';
import { parseJson } from '../../core/base/json.ts';
import { decodeChunks, InvalidTextError } from '../../core/base/text/decode.ts';
import { HistoryParser, type HistoryEntry } from '../checker/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { Input, nameOfInput, rejectOtherKind } from '../../core/files/index.ts';

export interface ReadHistory {
  readonly entries: readonly HistoryEntry[];
  readonly isLastLineCut: boolean;
}

/** A longer line means that the file is not line-oriented. */
const MAX_LINE_CHARACTERS = 16 * 1024 * 1024;

/** Throws `OMNIKV_INVALID_HISTORY`, naming the line. */
export async function readHistory(path: string): Promise<ReadHistory> {
  const parser = new HistoryParser();
  let rest = '';
  let lineCount = 0;
  const add = (line: string): void => {
    const error = parser.add(line);
    if (error !== undefined) throw invalid(path, error.line, error.reason);
  };
  for await (const chunk of textOf(path)) {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) add(line);
    lineCount += lines.length;
    if (rest.length > MAX_LINE_CHARACTERS) {
      throw invalid(path, lineCount + 1, `it has more than ${MAX_LINE_CHARACTERS} characters`);
    }
  }
  const isLastLineCut = rest.trim() !== '' && parseJson(rest) === undefined;
  if (!isLastLineCut) add(rest);
  const parsed = parser.finish();
  if (!parsed.ok) throw invalid(path, parsed.error.line, parsed.error.reason);
  return { entries: parsed.entries, isLastLineCut };
}

async function* textOf(path: string): AsyncGenerator<string> {
  const input = new Input(path, advice`to write a history: ${omnikv`bench --record FILE`}`);
  try {
    await rejectOtherKind(input, 'history', 'OMNIKV_INVALID_HISTORY');
    // An incomplete last character belongs to a truncated line.
    yield* decodeChunks(input, { mayBeCut: true });
  } catch (cause) {
    throw cause instanceof InvalidTextError ? notText(path, cause) : cause;
  } finally {
    input.close();
  }
}

function invalid(path: string, line: number, reason: string): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_HISTORY', `${nameOfInput(path)}, line ${line}: ${reason}`);
}

function notText(path: string, cause: unknown): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_HISTORY', `${nameOfInput(path)} is not UTF-8 text`, {
    cause,
  });
}
