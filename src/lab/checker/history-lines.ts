/**
 * The history file format (docs/internals/formats.md): lines of JSON, with a header followed by
 * events or whole operations.
 *
 * A recorder writes the beginning of each operation before it sends anything, so a file that ends
 * after any whole line is still a valid history. The form with one line per operation is easier to
 * write by hand. `test/fixtures/history-1.ndjson` has the first version.
 */

import { parseJson } from '../../core/base/json.ts';
import type { HistoryEntry, HistoryEvent } from './data/history.ts';
import { HistoryBook } from './history-book.ts';
import {
  operationFromJson,
  operationToJson,
  resultFromJson,
  resultToJson,
} from './history-json.ts';
import {
  fieldsOf,
  MalformedHistoryError,
  refuse,
  timeOf,
  wholeNumberOf,
  type JsonFields,
} from './data/json-fields.ts';

const FORMAT = 'omnikv-history';
const VERSION = 2;

/** The first line of every history. */
export const HISTORY_HEADER = JSON.stringify({ format: FORMAT, version: VERSION });

export type ParsedHistory =
  | { readonly ok: true; readonly entries: readonly HistoryEntry[] }
  | { readonly ok: false; readonly error: HistoryLineError };

export interface HistoryLineError {
  /** The line number, starting at 1. */
  readonly line: number;
  readonly reason: string;
}

/** Formats an event as one line, without a line break. */
export function formatHistoryEvent(event: HistoryEvent): string {
  switch (event.kind) {
    case 'began': {
      const { id, client, call, operation } = event;
      return JSON.stringify({ id, client, call, operation: operationToJson(operation) });
    }
    case 'ended':
      return JSON.stringify({
        id: event.id,
        return: event.return,
        at: event.at,
        ...resultField(event.result),
      });
    case 'failed':
      return JSON.stringify({ id: event.id, failed: true });
  }
}

/** Formats a whole operation as one line, without a line break. */
export function formatHistoryEntry(entry: HistoryEntry): string {
  const { client, call, operation, result } = entry;
  return JSON.stringify({
    client,
    call,
    ...(entry.return === undefined ? {} : { return: entry.return }),
    at: entry.at,
    operation: operationToJson(operation),
    ...resultField(result),
  });
}

/**
 * Returns the entries in the order in which they begin in the file, or the first error. Empty lines
 * are skipped.
 */
export function parseHistory(text: string): ParsedHistory {
  const parser = new HistoryParser();
  for (const line of text.split('\n')) {
    const error = parser.add(line);
    if (error !== undefined) return { ok: false, error };
  }
  return parser.finish();
}

/** An incremental parser, for files that are read one line at a time. */
export class HistoryParser {
  readonly #book = new HistoryBook();
  #line = 0;
  /** The format version, or 0 until the header has been read. */
  #version = 0;
  /** Counts the single-line operations. They have no id in the file, and get negative ones. */
  #wholeCount = 0;

  /**
   * Parses one line without its line break. Returns the error, or undefined if the line is valid.
   */
  add(text: string): HistoryLineError | undefined {
    this.#line += 1;
    if (text.trim() === '') return undefined;
    try {
      const json = parseJson(text);
      if (json === undefined) refuse(`this is not JSON${text.length < 80 ? `: ${text}` : ''}`);
      if (this.#version > 0) this.#read(json);
      else this.#readHeader(json);
      return undefined;
    } catch (error) {
      if (!(error instanceof MalformedHistoryError)) throw error;
      return { line: this.#line, reason: error.message };
    }
  }

  finish(): ParsedHistory {
    if (this.#version > 0) return { ok: true, entries: this.#book.entries() };
    return {
      ok: false,
      error: { line: 1, reason: `it is empty; the first line is ${HISTORY_HEADER}` },
    };
  }

  #readHeader(json: unknown): void {
    const isObject = typeof json === 'object' && json !== null;
    if (!isObject || !('format' in json) || json.format !== FORMAT) {
      refuse(`this is not a history: its first line is not ${HISTORY_HEADER}`);
    }
    const { version } = fieldsOf(json, 'the header', ['format', 'version']);
    if (version !== 1 && version !== VERSION) {
      refuse(`format version ${JSON.stringify(version)}; known: 1, ${VERSION}`);
    }
    this.#version = version;
  }

  #read(json: unknown): void {
    const all = ['id', 'client', 'call', 'return', 'operation', 'result', 'failed'];
    const fields = fieldsOf(json, 'the line', this.#version > 1 ? [...all, 'at'] : all);
    if ('at' in fields && !('return' in fields)) refuse('"at" needs a "return"');
    if (!('id' in fields)) this.#readWhole(fields);
    else if ('operation' in fields) this.#readBeginning(fields);
    else this.#readEnd(fields);
  }

  #readWhole(fields: JsonFields): void {
    if ('failed' in fields) refuse('"failed" needs an id; leave the whole operation out instead');
    this.#wholeCount += 1;
    this.#begin(-this.#wholeCount, fields);
    if ('return' in fields) this.#end(-this.#wholeCount, fields);
    else if ('result' in fields) refuse('a result needs a "return", the time at which it arrived');
  }

  #readBeginning(fields: JsonFields): void {
    const id = idOf(fields);
    if (this.#book.get(id) !== undefined) refuse(`operation ${id} began before`);
    if ('return' in fields || 'result' in fields || 'failed' in fields) {
      refuse('a line with id and operation is a beginning; its end has a line of its own');
    }
    this.#begin(id, fields);
  }

  #readEnd(fields: JsonFields): void {
    const id = idOf(fields);
    const begun = this.#book.get(id);
    if (begun === undefined || begun.return !== undefined) {
      refuse(`operation ${id} has not begun, or has ended before`);
    }
    if ('client' in fields || 'call' in fields) refuse('an end has id, return and result only');
    if (!('failed' in fields)) this.#end(id, fields);
    else if (fields.failed !== true) refuse('"failed" is true or left out');
    else if ('return' in fields || 'result' in fields)
      refuse('what failed has no return and no result');
    else this.#book.add({ kind: 'failed', id });
  }

  #begin(id: number, fields: JsonFields): void {
    this.#book.add({
      kind: 'began',
      id,
      client: wholeNumberOf(fields.client, 'client'),
      call: timeOf(fields.call, 'call'),
      operation: operationFromJson(fields.operation, this.#version),
    });
  }

  #end(id: number, fields: JsonFields): void {
    const end = timeOf(fields.return, 'return');
    const { call, operation } = this.#book.get(id)!;
    if (end < call) refuse(`return ${end} lies before the call at ${call}`);
    const result =
      'result' in fields ? resultFromJson(fields.result, operation, this.#version) : undefined;
    const at = 'at' in fields ? wholeNumberOf(fields.at, 'at') : undefined;
    this.#book.add({ kind: 'ended', id, return: end, result, at });
  }
}

function idOf(fields: JsonFields): number {
  const id = wholeNumberOf(fields.id, 'id');
  return id >= 0 ? id : refuse('id is below 0');
}

function resultField(result: HistoryEntry['result']): { readonly result?: unknown } {
  return result === undefined ? {} : { result: resultToJson(result) };
}
