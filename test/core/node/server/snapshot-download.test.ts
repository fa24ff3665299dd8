import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { downloadSnapshot } from '../../../../src/features/backup/snapshots/download-snapshot.ts';
import type { Client } from '../../../../src/core/client/index.ts';
import {
  MAX_SNAPSHOT_PIECES_IN_FLIGHT,
  SNAPSHOT_DOWNLOAD_IDLE_MS,
  SNAPSHOT_PIECE_BYTES,
} from '../../../../src/core/base/limits.ts';
import { SnapshotDownload } from '../../../../src/core/node/server/snapshot-download.ts';
import { snapshotFile } from '../../../../src/core/log/storage/index.ts';
import type { RequestOf } from '../../../../src/core/store/wire/requests.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { VirtualTime } from '../../client/virtual-time.ts';

const SNAPSHOT_IDX = 7;
const piece = (position: number) =>
  ({ kind: 'snapshotBytes', snapshotIdx: SNAPSHOT_IDX, position }) as const;

describe('downloading a snapshot', () => {
  const time = new VirtualTime();
  let directory: string;
  let path: string;
  let served: SnapshotDownload;

  beforeEach(() => {
    directory = testDirectory();
    path = snapshotFile(directory, SNAPSHOT_IDX);
    mkdirSync(dirname(path));
    served = new SnapshotDownload(directory, time);
  });
  afterEach(async () => {
    await served.close();
  });

  async function download(afterPiece: () => void): Promise<Buffer | undefined> {
    const send = (request: RequestOf<'snapshotBytes'>) => served.read(request).finally(afterPiece);
    const client = { send } as Pick<Client, 'send'>;
    const file = await downloadSnapshot(client, { node: 1, snapshotIdx: SNAPSHOT_IDX }, undefined);
    const bytes = file?.read(0, file.sizeBytes);
    file?.close();
    return bytes;
  }

  it.each([1, SNAPSHOT_PIECE_BYTES, 20 * SNAPSHOT_PIECE_BYTES + 1])(
    'copies %i bytes, although the node removes the file meanwhile',
    async (sizeBytes) => {
      const content = randomBytes(sizeBytes);
      writeFileSync(path, content);
      const copy = await download(() => rmSync(path, { force: true }));
      expect(copy?.equals(content)).toBe(true);
    },
  );

  it('gives up a removed file that the client has stopped reading', async () => {
    writeFileSync(path, 'content');
    await served.read(piece(0));
    rmSync(path);
    await time.pass(SNAPSHOT_DOWNLOAD_IDLE_MS);
    expect(await download(() => undefined)).toBeUndefined();
  });

  it('returns nothing beyond the end, and rejects too many requests at once', async () => {
    writeFileSync(path, 'content');
    const length = MAX_SNAPSHOT_PIECES_IN_FLIGHT + 1;
    const replies = await Promise.all(Array.from({ length }, () => served.read(piece(2 ** 50))));
    expect(replies[0]).toEqual({ kind: 'snapshotBytes', sizeBytes: 7, bytes: new Uint8Array() });
    expect(replies.at(-1)).toMatchObject({ kind: 'refused', code: 'OMNIKV_OVERLOADED' });
  });
});
