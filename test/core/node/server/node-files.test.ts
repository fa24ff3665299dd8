/** The small files around a node: its run file and its failure report. */

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { beforeEach, describe, expect, it } from 'vitest';

import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { parseFailureFile, parseRunFile } from '../../../../src/core/config/run-file.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { RunDirectory } from '../../../../src/core/node/server/run-directory.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

let directory = '';

beforeEach(() => {
  directory = testDirectory();
});

describe('the run directory of a node', () => {
  it('holds the run file while the node runs, and its error after a failure (S5)', () => {
    const layout = new ClusterLayout({ directory, fileSystem: nodeFileSystem });
    const run = new RunDirectory(layout, 2);
    const file = {
      pid: 2,
      osPid: 4_242,
      startTime: 17,
      bootId: 'boot',
      dirId: 'ab'.repeat(16),
      dataIdentity: '1:2',
      startedAt: '2026-01-01T00:00:00.000Z',
      version: '0.1.0',
      configDigest: 'c0ffee',
      ports: [16_664],
    };
    run.writeRunFile(file);
    expect(parseRunFile(readFileSync(layout.runFile(2)))).toEqual(file);
    const failure = { code: 'OMNIKV_IO', message: 'EIO', exit: 74, suggestions: ['x'] } as const;
    run.writeFailure(failure);
    expect(parseFailureFile(readFileSync(layout.failureFile(2)))).toEqual(failure);
    expect(readdirSync(layout.runDirectory).sort()).toEqual(['node2.failure.json', 'node2.json']);
    run.removeRunFile();
    run.removeFailure();
    run.removeRunFile();
    expect(existsSync(layout.runFile(2))).toBe(false);
    expect(statSync(layout.runDirectory).mode & 0o777).toBe(0o700);
  });
});

it("the run file of a container's process 1 is valid, because a rescue needs it", () => {
  const parse = (osPid: number) => {
    const file = { pid: 1, osPid, startTime: 7, bootId: 'b', dirId: 'd', stopsForRescue: true };
    return parseRunFile(Buffer.from(JSON.stringify(file)));
  };
  expect([parse(1)?.stopsForRescue, parse(0)]).toEqual([true, undefined]);
});
