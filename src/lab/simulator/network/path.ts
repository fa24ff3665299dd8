/**
 * One direction between two nodes, shared by successive connections. It can be cut, clogged
 * (stalled for a while) or slowed.
 *
 * Each path has its own random stream, so traffic on one link never shifts the faults of another.
 * Every latency is drawn here, as a minimum plus an exponential delay.
 */

import type { NetworkPlan } from '../base/plan.ts';
import type { Prng } from '../base/prng.ts';
import type { Bottleneck } from './host-link.ts';

/** Temporary loss and latency on one path, in addition to the run's network-wide faults. */
export interface LinkWeather {
  /** The probability that a frame is silently dropped. */
  readonly lossProbability: number;
  readonly extraLatencyUs: number;
  /** Replaces the run's bandwidth. Large frames then arrive in pieces. */
  readonly bytesPerSecond?: number;
}

export const FAIR: LinkWeather = { lossProbability: 0, extraLatencyUs: 0 };

export class Path {
  isCut = false;
  weather = FAIR;
  /** The link of a distant host, if one of the two nodes is there. */
  bottleneck: Bottleneck | undefined;
  /** Nothing arrives before this time. Frames in flight are delayed, not lost. */
  clogUntilUs = 0;
  readonly from: number;
  readonly to: number;
  readonly prng: Prng;
  readonly #plan: NetworkPlan;
  #busyUntilUs = 0;

  constructor(options: {
    readonly from: number;
    readonly to: number;
    readonly prng: Prng;
    readonly plan: NetworkPlan;
  }) {
    this.from = options.from;
    this.to = options.to;
    this.prng = options.prng;
    this.#plan = options.plan;
  }

  /** Reserves bandwidth after all earlier traffic, and returns when the last byte has left. */
  departureUs(nowUs: number, sizeBytes: number): number {
    const startUs = Math.max(nowUs, this.#busyUntilUs);
    const { bytesPerSecond = this.#plan.bytesPerSecond } = this.weather;
    this.#busyUntilUs = startUs + (sizeBytes * 1_000_000) / bytesPerSecond;
    return Math.round(this.#busyUntilUs);
  }

  /** Draws a one-way latency in whole microseconds. */
  drawLatencyUs(): number {
    const { minLatencyUs, meanLatencyUs, distanceUs, siteCount } = this.#plan;
    const latencyUs = minLatencyUs + this.prng.exponential(meanLatencyUs);
    const isFar = (this.from - this.to) % siteCount !== 0;
    const extraUs = this.weather.extraLatencyUs + (this.bottleneck?.latencyUs ?? 0);
    return Math.round(latencyUs + (isFar ? distanceUs : 0) + extraUs);
  }
}
