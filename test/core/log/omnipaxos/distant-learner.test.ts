/** A joining server of the library, whose program reports no arriving bytes, on a narrow link (R14). */

import { expect, it } from 'vitest';

import { MemoryStorage, OmniPaxosConfig, type Message } from '../../../../src/index.ts';

const TICK_MS = 10;
const BYTES_PER_MS = 250;
const ONE_WAY_MS = 150;
const ENTRY = 'x'.repeat(10_000);
const ENTRY_COUNT = 800;
const JOINER = 4;

// The moment of the start decides which members answer a repeated request, and with how many entries.
it.each([0, 40, 200])(
  'fetches 8 MB about once at 2 Mbit/s and round trips of 300 ms, after %i ms',
  (pauseMs) => {
    const servers = [1, 2, 3, JOINER].map((pid) => {
      const peers = [1, 2, 3].filter((peer) => peer !== pid);
      const config = new OmniPaxosConfig({ configurationId: 1, pid, peers });
      return config.build(new MemoryStorage<string>(), { isJoining: pid === JOINER });
    });
    let inFlight: { readonly atMs: number; readonly message: Message<string> }[] = [];
    let [nowMs, freeAtMs, sentCount] = [0, 0, 0];
    const arrivalMsOf = ({ from, to, body }: Message<string>): number => {
      if (to !== JOINER) return from === JOINER ? nowMs + ONE_WAY_MS : nowMs;
      const count = body.kind === 'decidedEntries' ? body.entries.length : 0;
      sentCount += count;
      freeAtMs = Math.max(freeAtMs, nowMs) + (count * ENTRY.length) / BYTES_PER_MS;
      return freeAtMs + ONE_WAY_MS;
    };
    const runUntil = (running: typeof servers, isReached: () => boolean): void => {
      for (const endMs = nowMs + 300_000; nowMs < endMs && !isReached(); nowMs += TICK_MS) {
        for (const server of running) {
          server.tick();
          for (const message of server.takeOutgoingMessages())
            inFlight.push({ atMs: arrivalMsOf(message), message });
        }
        const due = inFlight.filter(({ atMs }) => atMs <= nowMs);
        inFlight = inFlight.filter(({ atMs }) => atMs > nowMs);
        for (const { message } of due) servers[message.to - 1]!.handleIncoming(message);
      }
    };
    const members = servers.slice(0, 3);
    runUntil(members, () => members.some((server) => server.status().isServing));
    const leader = members.find((server) => server.status().isServing)!;
    for (let count = 1; count <= ENTRY_COUNT; count++) {
      leader.append(ENTRY);
      runUntil(members, () => leader.getDecidedIdx() === count);
    }
    const startMs = nowMs + pauseMs;
    runUntil(members, () => nowMs >= startMs);
    runUntil(servers, () => servers[JOINER - 1]!.getDecidedIdx() === ENTRY_COUNT);
    expect(sentCount).toBeLessThan(1.5 * ENTRY_COUNT);
    expect(nowMs - startMs).toBeLessThan((2 * ENTRY_COUNT * ENTRY.length) / BYTES_PER_MS);
  },
);
