/**
 * Renders a line of a node's JSON log (S9) for reading.
 *
 * A line that is not a JSON object is shown as it is, with control characters escaped, because a
 * dying process may print anything.
 */

import { isObject, parseJson } from '../../core/base/json.ts';
import { printable } from '../../core/base/text.ts';
import { toJson } from '../terminal/output.ts';
import type { JsonObject } from '../terminal/output.ts';

/** The JSON field that names each of the other processes. */
const COMPANIONS = { redis: 'gateway', backup: 'archiver' } as const;

type Writer = number | keyof typeof COMPANIONS;

export interface LogLine<Pid extends Writer = Writer> {
  /** The node that wrote the line, the Redis gateway or the archiver. */
  readonly pid: Pid;
  readonly text: string;
  readonly fields: JsonObject | undefined;
  /** When a line without fields was written, if that is known. */
  readonly time?: string;
}

export function parseLogLine<Pid extends Writer>(pid: Pid, text: string): LogLine<Pid> {
  const value = parseJson(text);
  const isRecord = isObject(value) && !Array.isArray(value);
  return { pid, text, fields: isRecord ? value : undefined };
}

/**
 * Merges the lines of several nodes by time. A line without a time, such as the stack trace of a
 * dying process, stays after the preceding line of its node.
 */
export function sortByTime<Line extends LogLine>(lines: readonly Line[]): Line[] {
  const lastTimes = new Map<Writer, string>();
  const timed = lines.map((line) => {
    const time = line.fields?.time ?? line.time;
    if (typeof time === 'string') lastTimes.set(line.pid, time);
    return { line, time: lastTimes.get(line.pid) ?? '' };
  });
  timed.sort((a, b) => (a.time < b.time ? -1 : Number(a.time > b.time)));
  return timed.map(({ line }) => line);
}

export function logLineToJson(line: LogLine): JsonObject {
  const source = { [typeof line.pid === 'number' ? 'node' : COMPANIONS[line.pid]]: line.pid };
  return { ...source, ...(line.fields ?? { text: line.text }) };
}

export function logLineToText(line: LogLine): string {
  const prefix = typeof line.pid === 'string' ? line.pid : `node${line.pid}`;
  if (line.fields === undefined) return `${prefix} ${printable(line.text)}`;
  const { time, level, event, ...rest } = line.fields;
  const head = [shortTime(time), prefix, word(level).padEnd(5), word(event)];
  // The node is in the prefix already.
  const shown = Object.entries(rest).filter(([name]) => name !== 'pid');
  const fields = shown.map(([name, value]) => `${name}=${word(value)}`);
  return printable([...head, ...fields].filter((part) => part !== '').join(' '));
}

function shortTime(time: unknown): string {
  const text = word(time);
  const match = /T(\d\d:\d\d:\d\d\.\d{3})Z$/.exec(text);
  return match?.[1] ?? text;
}

function word(value: unknown): string {
  if (value === undefined) return '';
  if (typeof value === 'string') return /^\S+$/.test(value) ? value : JSON.stringify(value);
  return toJson(value);
}
