/** What /proc/net/unix says of the guards of data directories (D29). */

import { describe, expect, it } from 'vitest';

import { linuxDirectoryGuard } from '../../../../../src/core/base/platform/linux/directory-guard.ts';
import {
  parseGuards,
  readAbstractGuards,
} from '../../../../../src/core/base/platform/linux/guard-holders.ts';

describe('the holders of guards', () => {
  it('are listed while they hold a guard', async () => {
    const directory = `0:${process.pid}`;
    const held = await linuxDirectoryGuard.acquire(directory);
    expect(readAbstractGuards().heldBy(process.pid)).toEqual([directory]);
    expect(readAbstractGuards().heldBy(process.ppid)).toEqual([]);
    expect(readAbstractGuards().isHeld(directory)).toBe(true);
    await held.release();
    expect(readAbstractGuards().heldBy(process.pid)).toEqual([]);
    expect(readAbstractGuards().isHeld(directory)).toBe(false);
  });

  it('are parsed with and without the zeros that Node appends to the name', () => {
    const row = '0000000000000000: 00000002 00000000 00010000 0001 01';
    const text = [
      'Num       RefCount Protocol Flags    Type St Inode Path',
      `${row} 12956 @omnikv-data-65024:99@@@@`,
      `${row}   7 @omnikv-data-65024:100`,
      `${row} 8 @omnikv-data-x`,
      `${row} 9 /tmp/@omnikv-data-1:2`,
      `${row} 10`,
    ].join('\n');
    expect([...parseGuards(text)]).toEqual([
      ['12956', '65024:99'],
      ['7', '65024:100'],
    ]);
  });
});
