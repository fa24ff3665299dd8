/** An archive with two writes, whose damage a rescue must find before it asks. */

import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Contents } from '../../../../src/features/backup/archive/model/contents.ts';
import { openCatalog } from '../../../../src/features/backup/archive/open-archive.ts';
import { ArchiverReports } from '../../../../src/features/backup/rescue/archiver-reports.ts';
import type { Operator } from '../../../../src/features/backup/rescue/options.ts';
import { RescueSources } from '../../../../src/features/backup/rescue/sources.ts';
import { ArchivedWorld } from '../archive/archived-world.ts';

export function flipByte(path: string): void {
  const bytes = readFileSync(path);
  bytes[bytes.length - 12]! ^= 0xff;
  writeFileSync(path, bytes);
}

export function logPathOf({ location, logs }: Contents, at: number): string {
  return join(location, logs.filter((log) => log.endIdx > log.firstIdx).at(at)!.name);
}

const DAMAGES = {
  none: () => undefined,
  lastLog: (contents: Contents) => flipByte(logPathOf(contents, -1)),
  missingLog: (contents: Contents) => rmSync(logPathOf(contents, -2)),
  snapshot: ({ location, snapshots }: Contents) => flipByte(join(location, snapshots.at(-1)!.name)),
};

/** `writeCount` is how many of the writes the chosen state has, or undefined if there is none. */
export async function chooseAfter(damage: keyof typeof DAMAGES, hasIntactCopy = false) {
  const world = new ArchivedWorld();
  try {
    const ends: number[] = [];
    for (const key of ['first', 'second']) {
      await world.follow(() => world.put(key, 'paid'));
      ends.push(world.state.idx);
    }
    const copy = join(world.root, 'copy');
    cpSync(world.directory, copy, { recursive: true });
    DAMAGES[damage]((await openCatalog(world.directory)).contents);
    const sources = await RescueSources.open({
      archive: world.directory,
      from: hasIntactCopy ? [copy] : [],
      key: undefined,
      clusterId: undefined,
      ignored: [],
      operator: {} as Operator,
      reports: new ArchiverReports(() => 0),
      areNeeded: true,
    });
    const choice = await sources.choose([]);
    const isReported = sources.unreadable.length > 0;
    const source = (await choice?.load())?.source;
    return {
      isReported,
      writeCount: source && ends.filter((idx) => idx <= source.snapshotIdx).length,
    };
  } finally {
    world.dispose();
  }
}
