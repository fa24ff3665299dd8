import { expect, it, onTestFinished, vi } from 'vitest';

import { realClock } from '../../../../src/core/base/platform/node/real-time.ts';
import { Client } from '../../../../src/core/client/client.ts';
import {
  GatewayReporter,
  type ReporterOptions,
} from '../../../../src/features/redis/gateway/process/gateway-reporter.ts';

it('a gateway whose report hangs on the disk does not stay ready with an old probe', async () => {
  const clock = vi.spyOn(realClock, 'nowMs').mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  const ignore = () => undefined;
  const reporter = new GatewayReporter({
    client: new Client({
      send: (_request, _options, settle) => settle.resolve({} as never),
      close: ignore,
    }),
    logger: { info: ignore, warn: ignore, error: ignore },
    describe: (hasQuorum) =>
      ({ state: hasQuorum ? 'ready' : 'noQuorum' }) as ReturnType<ReporterOptions['describe']>,
  });
  await new Promise<void>((onHanging) => {
    void reporter.run(async (report) => {
      if (report?.state === 'ready') await new Promise(() => onHanging());
    }, new AbortController().signal);
  });
  expect(reporter.whyNotReady()).toBeUndefined();

  clock.mockReturnValue(10_000);
  expect(reporter.whyNotReady()).toBe('the Redis gateway is down');
  expect(reporter.metrics()).toContain('\nomnikv_redis_is_ready 0\n');
});
