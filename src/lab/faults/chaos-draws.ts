/**
 * Draws the next fault for one lane (one sequential loop of faults) of a chaos run.
 *
 * This module is pure. The random numbers that a fault consumes depend only on its kind, so a seed
 * gives the same faults at the same intervals, regardless of which node leads.
 */

import type { DiskFault } from '../../core/store/wire/disk-fault.ts';

export const CHAOS_KINDS = ['crash', 'pause', 'disk'] as const;
export type ChaosKind = (typeof CHAOS_KINDS)[number];

/** A new kind must not be added here, because that would change the faults of existing seeds. */
export const DEFAULT_CHAOS_MIX = 'crash,pause';

/** Parses a list such as `crash,pause`. Returns undefined if it contains an unknown kind. */
export function parseChaosKinds(text: string): readonly ChaosKind[] | undefined {
  const words = text.split(',').map((word) => word.trim());
  const kinds = words.flatMap((word) => CHAOS_KINDS.find((kind) => kind === word) ?? []);
  return kinds.length === words.length ? kinds : undefined;
}

export interface ChaosRandom {
  /** Uniform in [0, 1). */
  fraction(): number;
}

export interface PlannedFault {
  /** The delay after the lane's previous fault was undone. */
  readonly waitMs: number;
  readonly kind: ChaosKind;
  readonly holdMs: number;
  readonly aim: 'leader' | 'any';
  /** A number in [0, 1) that selects one of the nodes without a fault. */
  readonly draw: number;
  /** Present if `kind` is `disk`. */
  readonly disk?: DiskFault;
}

const WAIT_MS = { min: 50, max: 1_000 } as const;
/**
 * The duration of a fault is log-uniform, so that it is often shorter and often longer than the
 * default election timeout (300 ms).
 */
const HOLD_MS = { min: 40, max: 3_000 } as const;
const LEADER_SHARE = 0.4;
const STALL_SHARE = 0.5;
const DISK_DELAY_MS = { min: 10, max: 1_000 } as const;

export function drawFault(random: ChaosRandom, mix: readonly ChaosKind[]): PlannedFault {
  const waitMs = Math.round(WAIT_MS.min + random.fraction() * (WAIT_MS.max - WAIT_MS.min));
  const kind = mix[Math.floor(random.fraction() * mix.length)] ?? 'crash';
  const holdMs = logUniform(random, HOLD_MS);
  const aim = random.fraction() < LEADER_SHARE ? 'leader' : 'any';
  const fault: PlannedFault = { waitMs, kind, holdMs, aim, draw: random.fraction() };
  return kind === 'disk' ? { ...fault, disk: drawDiskFault(random) } : fault;
}

function drawDiskFault(random: ChaosRandom): DiskFault {
  if (random.fraction() < STALL_SHARE) return { kind: 'stall' };
  return { kind: 'delay', delayMs: logUniform(random, DISK_DELAY_MS) };
}

function logUniform(
  random: ChaosRandom,
  range: { readonly min: number; readonly max: number },
): number {
  return Math.round(range.min * (range.max / range.min) ** random.fraction());
}

/** Picks one of the `free` nodes (those without a fault), or undefined if there is none. */
export function chooseVictim(
  fault: PlannedFault,
  free: readonly number[],
  leader: number | undefined,
): number | undefined {
  if (fault.aim === 'leader' && leader !== undefined && free.includes(leader)) return leader;
  return free[Math.floor(fault.draw * free.length)];
}
