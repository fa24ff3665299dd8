/**
 * The V8 flags and the settings of malloc of every node, gateway and archiver, whether
 * a command spawns it or becomes it. `npm run bench -- sizing` measures their effect.
 */

import { setFlagsFromString } from 'node:v8';

import { gatewayShareOf, readProcessMemory } from './memory-limits.ts';

export type Program = 'node' | 'gateway' | 'archiver';

/**
 * When a process sets a flag itself. Such a flag voids the bytecode that Node.js has for its own modules,
 * so it waits until they are `loaded`. Eager compilation pays only once the process is `busy`.
 */
type Stage = 'loaded' | 'busy';

interface Flag {
  readonly flag: string;
  /** Node.js exits on an unknown flag, so a later major version than this does not get it. */
  readonly lastVersion?: number;
  /** Undefined if V8 heeds the flag only on the command line. */
  readonly stage?: Stage;
}

const MiB = 1_024 * 1_024;
const MIN_HEAP_BYTES = 256 * MiB;

const COMPILER: readonly Flag[] = [
  // Most code runs once per batch, which V8 would optimise only after tens of thousands of writes.
  { flag: '--invocation-count-for-maglev=100', lastVersion: 26, stage: 'busy' },
  // A function would wait 500 calls after each new fact about its types, which voids that threshold.
  { flag: '--minimum-invocations-after-ic-update=50', lastVersion: 26, stage: 'busy' },
  // TurboFan costs many times as much as Maglev, and gains about a tenth. With a higher threshold, it
  // works over minutes, and not in the first seconds of a cluster, a leader or a snapshot.
  { flag: '--invocation-count-for-turbofan=12000', lastVersion: 26, stage: 'busy' },
  // Many hidden classes have no object between two batches. A full collection would free them, and
  // discard the optimised code that refers to them.
  { flag: '--retain-maps-for-n-gc=100000', lastVersion: 26, stage: 'loaded' },
  // A busy compiler thread is late to free its finished jobs, and malloc keeps the memory of that peak.
  { flag: '--no-maglev-destroy-on-background', lastVersion: 26, stage: 'loaded' },
];
// By default, V8 grows the young generation to 2 × 16 MB or more, and does not release that memory.
const SMALL_YOUNG_HEAP: Flag = { flag: '--max-semi-space-size=8' };
// Buffers count towards this limit, and must not reach it before `DeadBuffers` frees them.
const SPACE_FOR_BUFFERS: Flag = { flag: '--initial-old-space-size=48', lastVersion: 26 };

const FLAGS: Record<Program, (machineBytes: number) => readonly Flag[]> = {
  node: (machineBytes) => [
    SMALL_YOUNG_HEAP,
    // Buffers count towards this limit. With V8's low default, large values cause several full
    // garbage collections per second.
    { flag: '--initial-old-space-size=64' },
    // Use one background thread for compilation, and do not let young-generation collections on the
    // event loop wait for that thread (S14).
    { flag: '--v8-pool-size=1' },
    { flag: '--no-parallel-scavenge', stage: 'loaded' },
    // V8 would allocate the key-value records of a snapshot chunk in the old generation. Each young
    // collection would then copy the objects that dead records still point to, and stall the event
    // loop (R8).
    { flag: '--no-allocation-site-pretenuring', stage: 'loaded' },
    ...COMPILER,
    // Node.js limits the heap to 4 GB or less, but any share of the data may be stored there. The
    // memory budget bounds the data, and `HeldMemory` the garbage.
    { flag: `--max-old-space-size=${Math.floor(Math.max(machineBytes, MIN_HEAP_BYTES) / MiB)}` },
  ],
  gateway: (machineBytes) => [
    ...(gatewayShareOf(machineBytes) <= 1_024 * MiB ? [SMALL_YOUNG_HEAP] : []),
    ...(gatewayShareOf(machineBytes) > 256 * MiB ? [SPACE_FOR_BUFFERS] : []),
    ...COMPILER,
  ],
  // The listing of a long archive makes much garbage. By default, V8 can then grow the young
  // generation to many times this size, and the old one to four times its live objects.
  archiver: () => [SMALL_YOUNG_HEAP, { flag: '--heap-growing-percent=50', lastVersion: 26 }],
};

/** Only glibc reads these. */
export const MALLOC_ENVIRONMENT = {
  // A single arena uses less memory than one for each thread.
  MALLOC_ARENA_MAX: '1',
  // A block of this size returns to the system when it is freed. By default the threshold rises up to
  // 32 MiB, and malloc keeps the memory of deleted values, which V8's heap cannot use.
  MALLOC_MMAP_THRESHOLD_: String(MiB / 4),
  // With this much spare memory, most short-lived buffers need no system call.
  MALLOC_TOP_PAD_: String(16 * MiB),
} as const;

interface Traits {
  readonly version?: string;
  readonly machineBytes?: number;
  /** Default: the flags of the command line. */
  readonly stage?: Stage;
}

/** Returns the flags that a process needs in addition to `given`, whose own settings count. */
export function flagsFor(
  program: Program,
  given = '',
  {
    version = process.versions.node,
    machineBytes = readProcessMemory().machineBytes,
    stage,
  }: Traits = {},
): string[] {
  const major = Number.parseInt(version, 10);
  const settings = new Set(given.match(/--[\w-]+/g)?.map(settingOf));
  return FLAGS[program](machineBytes)
    .filter((each) => each.stage === stage && major <= (each.lastVersion ?? Infinity))
    .map(({ flag }) => flag)
    .filter((flag) => !settings.has(settingOf(flag)));
}

/** Returns the flags that this process was not started with. */
export function missingFlags(program: Program, traits?: Traits): string[] {
  return flagsFor(program, [process.env.NODE_OPTIONS, ...process.execArgv].join(' '), traits);
}

export function setLateFlags(program: Program, stage: Stage): void {
  for (const flag of missingFlags(program, { stage, machineBytes: 0 })) setFlagsFromString(flag);
}

/** What a flag sets, however it is spelled. */
function settingOf(flag: string): string {
  const name = flag.replaceAll('_', '-').replaceAll(/^--(?:no-)?|=.*/g, '');
  return /^max-(?:old-space|heap)-size/.test(name) ? 'heap' : name;
}
