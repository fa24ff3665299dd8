import { describe, expect, it } from 'vitest';

import { LinkProbe, ProbeResponder } from '../../../src/core/transport/link-probe.ts';
import { FRAME_HEADER_BYTES, FRAME_TRAILER_BYTES } from '../../../src/core/log/wire/frame.ts';
import { ManualScheduler } from '../../support/manual-scheduler.ts';

const INTERVAL_MS = 300;

/** A probed connection whose frames take `delayMs` in each direction, or are lost if it is cut. */
function probedLink(delayMs: number) {
  const time = new ManualScheduler();
  const state = { isCut: false, silences: [] as number[], closes: 0 };
  const socketTo = (deliver: (body: Uint8Array) => void, isLost: () => boolean) => ({
    send(frame: Uint8Array) {
      const body = frame.subarray(FRAME_HEADER_BYTES, -FRAME_TRAILER_BYTES);
      if (!isLost()) time.after(delayMs, () => deliver(body));
      return true;
    },
    close: () => void state.closes++,
  });
  const responder = new ProbeResponder(
    socketTo(
      (body) => probe.answered(body),
      () => false,
    ),
    INTERVAL_MS,
    time,
  );
  const probe: LinkProbe = new LinkProbe({
    socket: socketTo(
      (body) => responder.probed(body),
      () => state.isCut,
    ),
    intervalMs: INTERVAL_MS,
    clock: time,
    scheduler: time,
    onSilent: (silentMs) => state.silences.push(silentMs),
    onHeard: () => undefined,
  });
  return { time, state, probe, responder };
}

describe('probing a link', () => {
  it('measures a round trip that is longer than the interval, and reports no silence', () => {
    const { time, state, probe } = probedLink(250);
    time.advance(10_000);
    expect([probe.rttMs, state.silences]).toEqual([500, []]);
  });

  it('reports silence after two intervals, until it is stopped', () => {
    const { time, state, probe } = probedLink(1);
    time.advance(10);
    state.isCut = true;
    time.advance(4 * INTERVAL_MS);
    probe.stop();
    time.advance(10_000);
    expect(state.silences).toEqual([600, 900]);
  });

  it('does not mistake a pause of its own process for silence', () => {
    const { time, state } = probedLink(1);
    time.advance(10);
    time.sleep(60_000);
    time.advance(1_000);
    expect(state.silences).toEqual([]);
  });

  it('reports no silence while the probes wait behind other bytes that do arrive', () => {
    const { time, state, responder } = probedLink(1);
    state.isCut = true;
    for (let step = 0; step < 200; step++) {
      time.advance(50);
      responder.received();
    }
    expect(state.silences).toEqual([]);
  });

  it('closes the connection on a malformed probe or answer', () => {
    const { state, probe, responder } = probedLink(1);
    probe.answered(Uint8Array.of(1, 2));
    responder.probed(new Uint8Array(0));
    expect(state.closes).toBe(2);
  });
});
