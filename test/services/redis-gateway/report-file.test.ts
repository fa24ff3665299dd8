import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';

import { ClusterLayout } from '../../../src/core/io/config/cluster-layout.js';
import { nodeFileSystem } from '../../../src/core/io/platform/node/node-file-system.js';
import type { GatewayReport } from '../../../src/core/logic/wire/node-status.js';
import { GatewayWatch } from '../../../src/core/runtime/server/monitor/gateway-watch.js';
import { fileSink } from '../../../src/core/services/redis-gateway/process/report-sinks.js';

const NOW_MS = 1_700_000_000_000;
const REPORT = { state: 'ready', osPid: process.pid, atEpochMs: NOW_MS } as GatewayReport;
const OLD_NODE = { pid: 1, osPid: 2, startTime: 0, bootId: '', dirId: '' };
const NEW_NODE = { ...OLD_NODE, readsReportFile: true };

function setUp() {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-test-'));
  const clock = vi.spyOn(Date, 'now').mockReturnValue(NOW_MS);
  onTestFinished(() => {
    clock.mockRestore();
    rmSync(directory, { recursive: true });
  });
  const layout = new ClusterLayout({ directory, fileSystem: nodeFileSystem });
  mkdirSync(layout.runDirectory);
  return layout;
}

it('a gateway writes the report file of 0.6.0 only while a node of that release runs', async () => {
  const layout = setUp();
  const sink = fileSink({ layout, pids: [1, 2, 3] });
  const filesBeside = async (node: object): Promise<string[]> => {
    rmSync(layout.legacyRedisReportFile, { force: true });
    writeFileSync(layout.runFile(2), JSON.stringify(node));
    await sink(REPORT);
    return readdirSync(layout.runDirectory).filter((name) => name.startsWith('redis'));
  };
  writeFileSync(layout.runFile(1), JSON.stringify(NEW_NODE));
  expect(await filesBeside(OLD_NODE)).toEqual(['redis.report', 'redis.report.json']);
  expect(await filesBeside(NEW_NODE)).toEqual(['redis.report']);
  expect(new GatewayWatch(layout).status()?.report).toEqual(REPORT);
});

it('a node reads the report of a gateway of 0.6.0, also beside a stale one of a newer gateway', () => {
  const layout = setUp();
  writeFileSync(join(layout.runDirectory, 'redis.report.json'), JSON.stringify(REPORT));
  const watch = new GatewayWatch(layout);
  expect(watch.status()?.report).toEqual(REPORT);
  writeFileSync(layout.redisReportFile, JSON.stringify({ ...REPORT, atEpochMs: NOW_MS - 60_000 }));
  expect(watch.status()?.report).toEqual(REPORT);
});
