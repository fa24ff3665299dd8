import { describe, expect, it } from 'vitest';

import type { Decided } from '../../../../src/index.ts';
import { CrashingStorage } from './crashing-storage.ts';
import { Network, THREE } from './network.ts';
import { TIMEOUT } from './programs.ts';

describe('a fromIdx beyond the log (Z23)', () => {
  const take = (network: Network, fromIdx?: number) => [...network.at(1).takeDecided({ fromIdx })];

  it('throws at once on the only member, and on a member of a log that was created anew', () => {
    expect(() => take(Network.of([1]).write(1, 'a'), 2)).toThrow('fromIdx 2 is beyond');
    const network = new Network();
    network.start(1);
    expect(() => take(network, 1)).toThrow(
      expect.objectContaining({ code: 'OMNIKV_DATA_MISSING' }),
    );
  });

  it('does not throw on a joiner whose state was copied from a member', () => {
    const network = Network.of(THREE).write(1, 'a');
    network.start(4, { isJoining: true });
    expect([...network.at(4).takeDecided({ fromIdx: 1 })]).toEqual([]);
  });

  it('throws once the server is synchronised, even after new entries, until the index is reset', () => {
    const network = Network.of(THREE).write(1, 'a');
    take(network, 2);
    network
      .run(3 * TIMEOUT)
      .write(1, 'b')
      .write(1, 'c');
    for (const fromIdx of [undefined, 2])
      expect(() => take(network, fromIdx)).toThrow('fromIdx 2 is beyond');
    expect(take(network, 0).map(({ nextIdx }) => nextIdx)).toEqual([1, 2, 3]);
  });

  it('does not throw on a follower whose leader was cut off with it', () => {
    const network = Network.of([1, 2, 3, 4, 5]);
    network.at(2).tryBecomeLeader();
    network.run().write(1, 'a').cut(1, 2).run().write(3, 'b');
    take(network, 2);
    network.run().cut().run().write(3, 'c');
    expect(take(network, 2)).toMatchObject([{ entry: 'c' }]);
  });
});

describe('a program that applies its items from a queue (Z11)', () => {
  class Queueing {
    readonly network: Network;
    readonly pid: number;
    readonly storage: CrashingStorage<unknown>;
    readonly queue: Decided<unknown>[] = [];
    state: unknown[] = [];
    appliedIdx = 0;

    constructor(network: Network, pid: number, storage: CrashingStorage<unknown>, tellsIdx = true) {
      this.network = network;
      this.pid = pid;
      this.storage = storage;
      const snapshots = {
        save: () => Buffer.from(JSON.stringify(this.state)),
        restore: (bytes: Uint8Array) => (this.state = JSON.parse(Buffer.from(bytes).toString())),
        appliedIdx: tellsIdx ? () => this.appliedIdx : undefined,
        everyEntries: 5,
      };
      network.start(pid, { storage, clusterName: 'shop', snapshots });
    }

    /** Applies all but the last `keptCount` items. */
    step(keptCount: number) {
      const server = this.network.at(this.pid);
      this.storage.finishCall();
      server.durable(this.storage.sync());
      this.queue.push(...server.takeDecided());
      for (const item of this.queue.splice(0, this.queue.length - keptCount)) {
        if (item.kind === 'entry') this.state.push(item.entry);
        this.appliedIdx = item.nextIdx;
      }
    }
  }

  function cluster(tellsIdx: boolean) {
    const network = new Network();
    const programs = THREE.map(
      (pid) => new Queueing(network, pid, new CrashingStorage(), tellsIdx),
    );
    const entries: number[] = [];
    const run = async (keptCount: number, count = 0) => {
      for (let tick = 0; tick < 20 * TIMEOUT; tick++) {
        if (tick >= 10 * TIMEOUT && count-- > 0)
          network.at(1).append(entries.push(entries.length) - 1);
        network.run(1);
        for (const program of programs) program.step(keptCount);
        await Promise.resolve();
      }
    };
    return { network, programs, entries, run };
  }

  it.each([true, false])(
    'has all entries after a restart only with appliedIdx: %s',
    async (tellsIdx) => {
      const { network, programs, entries, run } = cluster(tellsIdx);
      await run(3, 30);
      programs[0] = new Queueing(network, 1, programs[0]!.storage.afterCrash());
      await run(0);
      expect(network.at(1).getCompactedIdx()).toBeGreaterThan(0);
      expect(programs[0].state.join() === entries.join()).toBe(tellsIdx);
    },
  );

  it("gets a peer's snapshot only once its queue is empty", async () => {
    const { network, programs, entries, run } = cluster(true);
    await run(3, 4);
    network.cut(3);
    await run(3, 40);
    network.cut();
    await run(3);
    await run(0);
    expect(programs[2]!.state).toEqual(entries);
  });

  it('is told if appliedIdx is ahead of the items', async () => {
    const { programs, run } = cluster(true);
    programs[0]!.appliedIdx = 1;
    await expect(run(0)).rejects.toThrow('snapshots.appliedIdx returned 1');
  });
});
