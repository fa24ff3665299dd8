import { mkdirSync, readdirSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';

import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import type { GatewayReport } from '../../../../src/core/store/wire/node-status.ts';
import { GatewayWatch } from '../../../../src/features/redis/node/gateway-watch.ts';
import { fileSink } from '../../../../src/features/redis/gateway/process/report-sinks.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

const NOW_MS = 1_700_000_000_000;
const REPORT = { state: 'ready', osPid: process.pid, atEpochMs: NOW_MS } as GatewayReport;

function setUp() {
  const directory = testDirectory();
  const clock = vi.spyOn(Date, 'now').mockReturnValue(NOW_MS);
  onTestFinished(() => {
    clock.mockRestore();
  });
  const layout = new ClusterLayout({ directory, fileSystem: nodeFileSystem });
  mkdirSync(layout.runDirectory);
  return layout;
}

it("a node reads the report of its directory's gateway", async () => {
  const layout = setUp();
  await fileSink(layout)(REPORT);
  expect(readdirSync(layout.runDirectory)).toEqual(['redis.report']);
  expect(new GatewayWatch(layout).status()?.report).toEqual(REPORT);
});
