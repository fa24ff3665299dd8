/** The bytes that protocol 15 added keep their meaning. */

import { expect, it } from 'vitest';

import { FRAME_KIND } from '../../../../src/core/log/wire/frame.ts';
import { readRoot } from '../../../style/sources.ts';
import { relay, request } from './protocol-samples.ts';

function recorded(name: string): string {
  return new RegExp(`^${name} (.*)$`, 'm').exec(readRoot('test/fixtures/protocol-15.txt'))![1]!;
}

it.each([
  { kind: 'clockQuery', queryId: 5_000 },
  { kind: 'clockReport', reading: undefined, queryId: 5_000 },
] as const)('a $kind that names the query has the recorded bytes', (message) => {
  const { bytes, decode } = relay(FRAME_KIND.clock, message);
  expect(Buffer.from(bytes).toString('hex')).toBe(recorded(message.kind));
  expect(decode(bytes)).toEqual(message);
});

it('archiveDisk has the recorded bytes', () => {
  const { value, bytes, decode } = request({ kind: 'archiveDisk', id: '0a1b', isShared: true });
  expect(Buffer.from(bytes).toString('hex')).toBe(recorded('archiveDisk'));
  expect(decode(bytes)).toEqual(value);
});
