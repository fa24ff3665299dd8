/** `run/links.json`: round trips and arbitrary bytes. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import {
  encodeLinksFile,
  readLinksFile,
  NO_LINKS,
  parseLinksFile,
  type LinksFile,
} from '../../../src/core/config/links-file.ts';
import { CUT, NO_FAULT } from '../../../src/core/store/wire/link-fault.ts';
import { MemoryFileSystem } from '../../support/memory-file-system.ts';

const direction = fc
  .tuple(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 1, max: 9 }))
  .filter(([from, to]) => from !== to)
  .map(([from, to]) => ({ from, to }));
const probability = fc.double({ min: 0, max: 1, noNaN: true }).map((value) => value + 0);
const delay = fc.integer({ min: 0, max: 86_400_000 });
const fault = fc.record({
  isCut: fc.boolean(),
  delayMs: delay,
  jitterMs: delay,
  dropProbability: probability,
  duplicateProbability: probability,
  reorderProbability: probability,
  bytesPerSecond: fc.option(fc.integer({ min: 1 }), { nil: undefined }),
});
const directedFault = fc
  .tuple(direction, fault, fc.option(fc.nat(), { nil: undefined }))
  .map(([pids, broken, expiresAtEpochMs]) => ({ ...pids, fault: broken, expiresAtEpochMs }));
const reset = fc
  .tuple(direction, fc.integer({ min: 1 }))
  .map(([pids, count]) => ({ ...pids, count }));
const selector = ({ from, to }: { readonly from: number; readonly to: number }) => `${from}>${to}`;
const linksFile: fc.Arbitrary<LinksFile> = fc.record({
  faults: fc.uniqueArray(directedFault, { selector }),
  resets: fc.uniqueArray(reset, { selector }),
  disks: fc.uniqueArray(
    fc.record({
      pid: fc.integer({ min: 1, max: 9 }),
      fault: fc.oneof(
        fc.constant({ kind: 'stall' } as const),
        fc.nat(60_000).map((delayMs) => ({ kind: 'delay', delayMs }) as const),
      ),
      expiresAtEpochMs: fc.option(fc.nat(), { nil: undefined }),
    }),
    { selector: ({ pid }) => pid },
  ),
});

function parse(value: unknown): LinksFile {
  return parseLinksFile(new TextEncoder().encode(JSON.stringify(value)));
}

describe('run/links.json', () => {
  it('is read back as written', async () => {
    await fc.assert(
      fc.property(linksFile, (file) => {
        expect(parseLinksFile(encodeLinksFile(file))).toEqual(file);
      }),
    );
  });

  it('lists only the faults that are set', () => {
    const file = {
      faults: [{ from: 1, to: 3, fault: CUT, expiresAtEpochMs: undefined }],
      resets: [],
      disks: [],
    };
    const text = new TextDecoder().decode(encodeLinksFile(file));
    expect(JSON.parse(text)).toEqual({ faults: [{ from: 1, to: 3, isCut: true }], resets: [] });
    expect(text).toMatch(/\n$/);
  });

  it('reads as empty if it is damaged, and never throws', async () => {
    await fc.assert(
      fc.property(fc.uint8Array(), fc.json(), (bytes, json) => {
        expect(parseLinksFile(bytes).faults).toEqual([]);
        expect(parseLinksFile(new TextEncoder().encode(json)).faults).toEqual([]);
      }),
    );
    await fc.assert(
      fc.property(linksFile, fc.nat(), fc.integer({ min: 1, max: 255 }), (file, at, bits) => {
        const bytes = encodeLinksFile(file);
        bytes[at % bytes.length]! ^= bits;
        parseLinksFile(bytes);
      }),
    );
  });

  it.each([
    ['a node 0', { from: 0, to: 1 }],
    ['a node that is not a whole number', { from: 1.5, to: 2 }],
    ['a link of a node with itself', { from: 2, to: 2 }],
    ['text for a number', { from: 1, to: 2, delayMs: '5' }],
    ['a negative delay', { from: 1, to: 2, delayMs: -1 }],
    ['a delay of more than a day', { from: 1, to: 2, jitterMs: 86_400_001 }],
    ['a probability over 1', { from: 1, to: 2, dropProbability: 1.01 }],
    ['a rate of zero', { from: 1, to: 2, bytesPerSecond: 0 }],
    ['a cut that is neither true nor false', { from: 1, to: 2, isCut: 1 }],
    ['a fractional expiry time', { from: 1, to: 2, expiresAtEpochMs: 0.5 }],
  ])('counts as damaged and reads as empty if it contains %s', (_what, fault) => {
    const good = { from: 3, to: 4, isCut: true };
    expect(parse({ faults: [good] }).faults).toHaveLength(1);
    expect(parse({ faults: [good, fault] })).toEqual(NO_LINKS);
  });

  it('lists each direction once', () => {
    const twice = { from: 1, to: 2, isCut: true };
    expect(parse({ faults: [twice, twice] })).toEqual(NO_LINKS);
    expect(parse({ resets: [{ from: 1, to: 2, count: 0 }] })).toEqual(NO_LINKS);
  });

  it('defaults omitted fields to those of a healthy link', () => {
    expect(parse({ faults: [{ from: 1, to: 2, delayMs: 5 }] }).faults).toEqual([
      { from: 1, to: 2, fault: { ...NO_FAULT, delayMs: 5 }, expiresAtEpochMs: undefined },
    ]);
  });

  it('is empty if it is missing, but a disk error is reported', () => {
    const fileSystem = new MemoryFileSystem();
    expect(readLinksFile({ fileSystem, path: '/links.json' })).toEqual(NO_LINKS);
    fileSystem.fault = () => 'EIO';
    expect(() => readLinksFile({ fileSystem, path: '/links.json' })).toThrow(/EIO/);
  });
});
