/** etcd's Go client, which runs a whole load by itself and single calls through a pipe. */

import { Latencies } from '../load/latencies.ts';
import type { StartLoad } from '../load/measure.ts';
import type { Driver, DriverOptions } from '../systems/system.ts';
import { startEtcdLoad } from './etcd-load.ts';

interface Samples {
  /** The start and the end of each call, in milliseconds since the measured time began. */
  readonly samples: readonly (readonly [number, number])[] | null;
  readonly putCount: number;
}

export const startLoad: StartLoad = (part, signal) => ({
  child: startEtcdLoad('load', part.address, part, signal),
  parse: (line) => {
    const { samples, putCount } = JSON.parse(line) as Samples;
    const latencies = new Latencies({ startMs: 0, durationMs: part.durationMs });
    for (const [beganMs, answeredMs] of samples ?? []) latencies.record(beganMs, answeredMs);
    return { latencies: latencies.encode(), putCount };
  },
});

/** The pipe costs CPU time, so this driver suits measuring pauses and not throughput. */
export async function connect(
  { address, valueBytes }: Omit<DriverOptions, 'concurrency'>,
  deadlineMs?: number,
): Promise<Driver> {
  const child = startEtcdLoad('calls', address, { valueBytes });
  await child.line();
  const pending = new Map<number, (error?: string) => void>();
  let nextId = 0;
  let isClosed = false;
  const readResponses = async (): Promise<never> => {
    for (;;) {
      const { id, error } = JSON.parse(await child.line()) as { id: number; error?: string };
      pending.get(id)?.(error);
      pending.delete(id);
    }
  };
  const closed = readResponses().catch(() => {
    isClosed = true;
    for (const settle of pending.values()) settle('the client has exited');
  });
  const call = (request: object): Promise<void> =>
    new Promise((resolve, reject) => {
      if (isClosed) throw new Error('etcd: the client has exited');
      const id = nextId++;
      pending.set(id, (error) =>
        error === undefined ? resolve() : reject(new Error(`etcd: ${error}`)),
      );
      child.input.write(`${JSON.stringify({ ...request, id, deadlineMs })}\n`);
    });
  return {
    put: (key, sequence) => call({ key, sequence }),
    get: (key) => call({ key }),
    close: async () => {
      child.kill();
      await closed;
    },
  };
}
