/**
 * The meaning of log bytes never changes: a log of an earlier version produces the same state (D4).
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import {
  decodeCommand,
  encodeCommand,
} from '../../../../src/core/store/kv/operations/command-codec.ts';
import { ROOT } from '../../../style/sources.ts';

it.each(['0.1.0'])('the log of version %s gives the same answers and the same state', (version) => {
  const file = join(ROOT, `test/fixtures/log-${version}.txt`);
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
  const entries = lines.slice(0, -1).map((line) => line.split(' '));
  const stateMachine = new KvStateMachine();
  for (const [hex = '', kind] of entries) {
    const decoded = decodeCommand(Buffer.from(hex, 'hex'));
    if (!decoded.ok) throw new Error(`${hex}: ${decoded.error.reason}`);
    expect(Buffer.from(encodeCommand(decoded.value)).toString('hex')).toBe(hex);
    const reply = stateMachine.apply(stateMachine.appliedIdx, decoded.value);
    expect(reply.kind === 'executed' ? reply.reply.kind : reply.kind, hex).toBe(kind);
  }
  expect(`digest ${stateMachine.digest()}`).toBe(lines.at(-1));
});
