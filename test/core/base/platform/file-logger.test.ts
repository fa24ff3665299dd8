/** A node's log has one JSON object per line and a size cap, and never blocks the node (S9). */

import { createHook } from 'node:async_hooks';
import { pbkdf2 } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeEach, describe, expect, it, vi } from 'vitest';

import { FileLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

let directory = '';

beforeEach(() => {
  directory = testDirectory();
});

function lines(path: string): Record<string, unknown>[] {
  const text = readFileSync(path, 'utf8').trim();
  if (text === '') return [];
  return text.split('\n').map((line) => JSON.parse(line) as Record<string, unknown>);
}

describe('the file logger', () => {
  it('appends one JSON object per line, with its fields, in order', async () => {
    const path = join(directory, 'sub', 'node1.log');
    const first = new FileLogger({ path, base: { node: 1 } });
    first.info('started', { big: 5n });
    first.error('fatal', { error: new Error('EIO') });
    await vi.waitFor(() => {
      expect(lines(path)).toHaveLength(2);
    }, 60_000);
    const second = new FileLogger({ path, base: { node: 1 } });
    second.warn('again');
    second.flushNow();
    await vi.waitFor(() => {
      expect(lines(path)).toMatchObject([
        { level: 'info', event: 'started', node: 1, big: '5' },
        { level: 'error', event: 'fatal', error: { message: 'EIO' } },
        { level: 'warn', event: 'again' },
      ]);
    }, 60_000);
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it.each([1, 2, 3])(
    'keeps the order if flushNow finds file operation %i pending',
    async (step) => {
      const path = join(directory, 'node1.log');
      const logger = new FileLogger({ path });
      const jobs: Promise<unknown>[] = [];
      let requestCount = 0;
      await new Promise<void>((resolve) => {
        const hook = createHook({
          init(_id, type) {
            if (type !== 'FSREQCALLBACK' || ++requestCount < step) return;
            hook.disable();
            // The operation has to wait for these jobs in the thread pool.
            for (let i = 0; i < 4; i++) jobs.push(promisify(pbkdf2)('', '', 50_000, 32, 'sha256'));
            resolve();
          },
        }).enable();
        logger.info('stopping');
      });
      logger.info('stopped');
      logger.flushNow();
      const eventsAtExit = lines(path).map((line) => line.event);
      await Promise.all(jobs);
      expect(eventsAtExit).toEqual(['stopping', 'stopped']);
    },
  );

  it('rotates to a new file when the current one is full, and keeps one old file', async () => {
    const path = join(directory, 'node1.log');
    const logger = new FileLogger({ path, maxBytes: 1_000 });
    for (let round = 0; round < 20; round++) {
      logger.info('event', { round, text: 'x'.repeat(200) });
      await vi.waitFor(() => {
        const written = [path, `${path}.1`].flatMap((file) => {
          try {
            return lines(file);
          } catch {
            return [];
          }
        });
        expect(written.some((line) => line.round === round)).toBe(true);
      }, 60_000);
    }
    await vi.waitFor(() => {
      expect(statSync(path).size).toBeLessThan(1_500);
      expect(statSync(`${path}.1`).size).toBeLessThan(1_500);
    }, 60_000);
  });

  it('recreates the file at its path after it was moved or removed (S11)', async () => {
    const path = join(directory, 'logs', 'node1.log');
    const logger = new FileLogger({ path });
    const writes = async (event: string): Promise<void> => {
      logger.info(event);
      await vi.waitFor(() => expect(lines(path).at(-1)?.event).toBe(event), 60_000);
    };
    await writes('first');
    renameSync(path, join(directory, 'old'));
    await writes('second');
    expect(lines(join(directory, 'old'))).toMatchObject([{ event: 'first' }]);
    rmSync(path);
    await writes('third');
    rmSync(join(directory, 'logs'), { recursive: true });
    await writes('fourth');
    expect(lines(path)).toHaveLength(1);
    renameSync(path, join(directory, 'old'));
    logger.error('last words');
    logger.flushNow();
    await writes('fifth');
    expect(lines(path).map((line) => line.event)).toEqual(['last words', 'fifth']);
  });

  it('does not recreate the directory of a removed cluster (S11)', async () => {
    const path = join(directory, 'lab', 'logs', 'node1.log');
    const logger = new FileLogger({ path });
    const removed = openSync(path, 'r');
    rmSync(join(directory, 'lab'), { recursive: true });
    logger.info('nowhere else');
    await vi.waitFor(() => expect(fstatSync(removed).size).toBeGreaterThan(0), 60_000);
    closeSync(removed);
    expect(existsSync(join(directory, 'lab'))).toBe(false);
  });

  it('drops what does not fit in memory, says how much, and never waits', async () => {
    const path = join(directory, 'node1.log');
    const logger = new FileLogger({ path });
    const text = 'x'.repeat(100_000);
    for (let i = 0; i < 50; i++) logger.info('event', { text });
    await vi.waitFor(() => {
      const dropped = lines(path).find((line) => line.event === 'log-lines-dropped');
      expect(dropped?.lineCount).toBeGreaterThan(10);
    }, 60_000);
  });
});
