/**
 * Renders an entry of a node's replicated log as text and as JSON.
 *
 * This is the only place where the CLI decodes commands. An entry that cannot be decoded is shown
 * as bytes; validating the log is left to the storage module.
 */

import type { Command } from '../../core/store/kv/operations/command.ts';
import type { Operation } from '../../core/store/kv/operations/index.ts';
import { decodeCommand } from '../../core/store/wire/index.ts';
import { formatOperation } from '../verbs/index.ts';
import type { JsonObject } from '../terminal/output.ts';
import { describeEffects, effectsToJson } from './redis-effects.ts';
import { isValue, valueToJson } from '../terminal/render-value.ts';

export interface LogEntry {
  readonly index: number;
  readonly bytes: Uint8Array;
}

const MAX_SHOWN = 200;

export function entryToLine(entry: LogEntry): string {
  const decoded = decodeCommand(entry.bytes);
  if (!decoded.ok) return `${entry.bytes.length} bytes that are not a command`;
  const line = describeCommand(decoded.value);
  return line.length > MAX_SHOWN ? `${line.slice(0, MAX_SHOWN)}…` : line;
}

export function entryToJson(entry: LogEntry): JsonObject {
  const decoded = decodeCommand(entry.bytes);
  if (!decoded.ok)
    return { index: entry.index, base64: Buffer.from(entry.bytes).toString('base64') };
  return { index: entry.index, command: commandToJson(decoded.value) };
}

function describeCommand(command: Command): string {
  switch (command.kind) {
    case 'configure':
      return `configure ${command.sessionLimit} sessions, ${command.oneShotLimit} one-shots`;
    case 'stopSign':
      return `the members are ${command.next.members.join(', ')} from here on`;
    case 'clock':
      return `clock ${command.logMs} ms`;
    case 'stamp':
      return `the time is ${new Date(command.wallMs).toJSON()}`;
    case 'outcomes':
      return `${command.failures.length} more commands below ${command.untilIdx} have failed`;
    case 'level':
      return `feature level ${command.level}`;
    case 'effects': {
      const { effects, partBytes, sessionId, sequence } = command;
      const what =
        partBytes === undefined ? describeEffects(effects) : `commit ${partBytes} bytes of parts`;
      return `${what}  (${sessionId}:${sequence})`;
    }
    case 'part':
      return `part of a large Redis command: ${command.bytes.length} bytes at ${command.offset}`;
    case 'register':
      return 'register a session';
    case 'request':
      return `${describeOperation(command.operation)}  (${command.sessionId}:${command.sequence})`;
    case 'oneShot':
      return `${describeOperation(command.operation)}  (one-shot)`;
  }
}

/** Formats an operation in the line syntax, even one that users cannot type. */
function describeOperation(operation: Operation): string {
  return formatOperation({ kind: 'change', operation, requestId: undefined, node: undefined });
}

function commandToJson(command: Command): JsonObject {
  if (command.kind === 'effects') {
    const { kind, sessionId, sequence, effects, partBytes } = command;
    const json = { kind, sessionId, sequence, effects: effectsToJson(effects) };
    return partBytes === undefined ? json : { ...json, partBytes };
  }
  if (command.kind === 'part') {
    return { kind: command.kind, offset: command.offset, sizeBytes: command.bytes.length };
  }
  return {
    ...command,
    ...('nonce' in command ? { nonce: Buffer.from(command.nonce).toString('hex') } : {}),
    ...('operation' in command ? { operation: fieldToJson(command.operation) } : {}),
  };
}

function fieldToJson(field: unknown): unknown {
  if (isValue(field)) return valueToJson(field);
  if (Array.isArray(field)) return field.map(fieldToJson);
  if (typeof field !== 'object' || field === null) return field ?? null;
  return Object.fromEntries(Object.entries(field).map(([name, each]) => [name, fieldToJson(each)]));
}
