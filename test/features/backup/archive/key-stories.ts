/** Rotations of an archive's key, with real encryption. The bug bank shares these stories. */

import assert from 'node:assert/strict';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { archiveSource, openCatalog } from '../../../../src/features/backup/archive/index.ts';
import type { ArchiveEvent } from '../../../../src/features/backup/archive/write/context.ts';
import { createKeyFile, readKeyFile } from '../../../../src/features/backup/object-store/index.ts';
import { until } from '../../../support/until.ts';
import { ArchivedWorld, START_MS } from './archived-world.ts';

const KEEP_MS = 3_600_000;

class Rotation extends ArchivedWorld {
  readonly file = join(this.root, 'backup.key');
  newPublicKey = '';

  use(...names: string[]): void {
    const texts = names.map((name) => readFileSync(join(this.root, name), 'utf8'));
    writeFileSync(`${this.file}.tmp`, texts.join(''));
    renameSync(`${this.file}.tmp`, this.file);
  }

  write(afterMs = 10_000): void {
    this.wallMs += afterMs;
    this.put('time', String(this.wallMs));
  }

  async run(work?: () => unknown): Promise<void> {
    await this.follow(work, { key: await readKeyFile(this.file), keepMs: KEEP_MS, intervalMs: 1 });
  }

  async told(isAwaited: (event: ArchiveEvent) => boolean): Promise<void> {
    await until(() => this.events.some(isAwaited), 'an event of the archiver', 10_000);
  }

  async assertRestores(name: string): Promise<void> {
    const catalog = await openCatalog(this.directory, await readKeyFile(join(this.root, name)));
    assert.equal((await archiveSource(catalog, { kind: 'latest' })).snapshotIdx, this.state.idx);
  }

  get problems(): string[] {
    return this.events.flatMap((event) => (event.kind === 'problem' ? event.message : []));
  }
}

/** Each story begins with an archive that only the old identity can read. */
function story(tell: (world: Rotation) => Promise<void>) {
  return async (): Promise<void> => {
    const world = new Rotation();
    try {
      await createKeyFile(join(world.root, 'old'));
      world.newPublicKey = await createKeyFile(join(world.root, 'new'));
      world.use('old');
      await world.run(() => world.write());
      await tell(world);
    } finally {
      world.dispose();
    }
  };
}

const isKind = (kind: ArchiveEvent['kind']) => (event: ArchiveEvent) => event.kind === kind;

export const KEY_STORIES = {
  'an identity that was added before the start restores the latest state (Y41)': story(
    async (world) => {
      world.use('new', 'old');
      world.write();
      await world.run(async () => {
        await world.told((event) => event.kind === 'keyAdded' || event.kind === 'keysEqual');
        world.write();
      });
      for (const name of ['new', 'old']) await world.assertRestores(name);
      const sinceMs = START_MS + 20_000;
      const added = [world.newPublicKey];
      const event = { kind: 'keyAdded', added, sinceMs, untilMs: sinceMs + KEEP_MS };
      assert.deepEqual(world.events.filter(isKind('keyAdded')), [event]);
      await world.run(() =>
        until(() => world.events.filter(isKind('keyAdded')).length === 2, 'it'),
      );
      assert.equal(world.events.filter(isKind('snapshot')).length, 2);
    },
  ),

  'a running archiver rotates its key, and says when the old identity can go': story(
    async (world) => {
      await world.run(async () => {
        world.use('old', 'new');
        await world.told(isKind('keyAdded'));
        assert.ok(!world.events.some(isKind('keysEqual')));
        world.write(KEEP_MS + 10_000);
        await world.told(isKind('keysEqual'));
      });
      world.use('new');
      await world.run(() => world.write());
      await world.assertRestores('new');
      await assert.rejects(world.assertRestores('old'));
      assert.deepEqual(world.problems, []);
    },
  ),

  'a file without any identity in use is not adopted (Y41)': story(async (world) => {
    await world.run(async () => {
      world.use('new');
      await world.told(isKind('problem'));
      world.write();
    });
    assert.match(world.problems.join(), /keeps its earlier key: .* has none of the identities/);
    await world.assertRestores('old');
  }),

  'an identity that is removed too early causes a warning, and no deletion': story(
    async (world) => {
      world.use('old', 'new');
      world.write();
      await world.run(() => world.told(isKind('keyAdded')));
      world.use('new');
      await world.run(() => world.write());
      assert.match(world.problems.join(), /cannot decrypt all moments before/);
      await world.assertRestores('new');
      const catalog = await openCatalog(
        world.directory,
        await readKeyFile(join(world.root, 'old')),
      );
      const { snapshotIdx } = await archiveSource(catalog, {
        kind: 'at',
        timeMs: START_MS + 5_000,
      });
      assert.ok(snapshotIdx < world.state.idx);
    },
  ),
};
