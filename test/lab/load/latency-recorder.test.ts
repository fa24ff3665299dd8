/** Percentiles against a sorted array: at most 1/64 too large, never too small. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { LatencyRecorder } from '../../../src/lab/load/latency-recorder.ts';

describe('LatencyRecorder', () => {
  it('returns 0 if nothing was recorded', () => {
    expect(new LatencyRecorder().percentileMs(0.5)).toBe(0);
  });

  it('gives each percentile within 1/64 of the exact one, and never less', async () => {
    const latencies = fc.array(fc.integer({ min: 0, max: 100_000_000 }), { minLength: 1 });
    const fraction = fc.constantFrom(0.01, 0.5, 0.99, 0.999, 1);
    await fc.assert(
      fc.property(latencies, fraction, (microseconds, percentile) => {
        const recorder = new LatencyRecorder();
        for (const value of microseconds) recorder.record(value / 1_000);
        const sorted = [...microseconds].sort((a, b) => a - b);
        const exactMs = sorted[Math.ceil(sorted.length * percentile) - 1]! / 1_000;
        const said = recorder.percentileMs(percentile);
        expect(said).toBeGreaterThanOrEqual(exactMs);
        expect(said).toBeLessThanOrEqual(exactMs * (1 + 1 / 64) + 0.001);
        expect(recorder.percentileMs(1)).toBeLessThanOrEqual(recorder.maxMs);
      }),
    );
  });

  it('rejects a negative latency, which means that the clock went backwards', () => {
    expect(() => new LatencyRecorder().record(-1)).toThrow('backwards');
  });
});
