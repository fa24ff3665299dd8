/**
 * The workloads that the crash tests interrupt at every point, one for each thing that a log does.
 *
 * They are small on purpose. A state is cheap to check if the log is short, and each workload makes
 * every kind of disk change within a few dozen changes.
 */

import { append, ballot, LogRun, type Operation } from './log-run.ts';

export type Workload = (run: LogRun) => Promise<void> | void;

/** Several batches per flush, Marks in between, and some flushes longer than a sector. */
function appends(run: LogRun): void {
  run.submit({ kind: 'setPromise', ballot: ballot(1) });
  run.flush();
  for (let i = 0; i < 6; i++) {
    run.submit(append(2 * i, [`a${i}`, `b${i}`]), { kind: 'setDecidedIdx', idx: i });
    if (i % 2 === 0) run.submit({ kind: 'setPromise', ballot: ballot(2 + i) });
    if (i % 3 !== 1) run.flush();
    if (i === 3) run.idle();
  }
  run.flush();
}

/** P4: the truncation, the suffix and the round are written atomically. */
function overwrites(run: LogRun): void {
  run.submit({ kind: 'setPromise', ballot: ballot(1) }, append(0, [1, 2, 3, 4, 5]));
  run.flush();
  for (let n = 2; n < 6; n++) {
    run.submit(
      { kind: 'setPromise', ballot: ballot(n) },
      append(n - 1, [`x${n}`, `y${n}`, `z${n}`], 100 * n),
      { kind: 'setAcceptedRound', ballot: ballot(n) },
      { kind: 'setDecidedRound', ballot: ballot(n - 1) },
      { kind: 'setDecidedIdx', idx: n - 1 },
    );
    run.submit(append(n, []));
    run.flush();
  }
}

/** D16, with a record that needs an oversized segment, and truncations across segments. */
function segmentCuts(run: LogRun): void {
  for (let i = 0; i < 9; i++) {
    run.submit(append(Math.max(0, i - (i % 4)), [`big ${i}`], i === 5 ? 6_000 : 1_100));
    if (i % 4 === 3) for (let j = 1; j <= 3; j++) run.submit(append(j, [`again ${j}`], 300));
    if (i % 2 === 0) run.flush();
    if (i === 6) run.idle();
    while (run.log.state().acceptedIdx <= i) {
      run.submit(append(run.log.state().acceptedIdx, ['filler'], 200));
    }
  }
  run.flush();
}

/** Reopens and closes the log, which rewrites the tail and adds a final Mark (D18, D20). */
async function closes(run: LogRun): Promise<void> {
  run.submit({ kind: 'setPromise', ballot: ballot(1) }, append(0, ['one']));
  await run.reopen();
  run.submit(append(1, ['two']));
  run.flush();
  run.submit(append(2, ['three'], 700));
  await run.reopen();
  run.idle();
  await run.close();
}

/** Reopens the log without closing it, which rewrites the tail each time (D18). */
function tailRewrites(run: LogRun): void {
  for (let i = 0; i < 4; i++) {
    run.submit(append(i, [i], 400), { kind: 'setPromise', ballot: ballot(i + 1) });
    run.flush();
    run.open({ least: run.history.length - 1, most: run.history.length - 1 });
  }
}

/** Takes a snapshot and removes the covered segments, twice. */
function snapshots(run: LogRun): void {
  run.submit({ kind: 'setPromise', ballot: ballot(1) });
  for (let round = 1; round <= 2; round++) {
    while (run.log.state().acceptedIdx < 6 * round) {
      const { acceptedIdx } = run.log.state();
      run.submit(append(acceptedIdx, [acceptedIdx], 1_000));
      run.submit({ kind: 'setDecidedIdx', idx: acceptedIdx });
      run.flush();
    }
    run.snapshot(6 * round - 2, 6 * round - 3);
    // Undecided entries in the remaining segment are truncated, and truncated again at the next
    // start.
    run.submit(append(run.log.state().decidedIdx, [`again ${round}`], 40));
    run.flush();
    run.idle();
  }
}

/** A disk that was full may have space at the next attempt. */
function isInstalled(run: LogRun, snapshotIdx: number, ...others: readonly Operation[]): boolean {
  const install = (): boolean => run.snapshot(snapshotIdx, snapshotIdx, ...others) === 'named';
  return install() || install();
}

/** Installs another server's snapshot over a shorter log and over a longer one (X4). */
function installs(run: LogRun): void {
  run.submit({ kind: 'setPromise', ballot: ballot(1) }, append(0, [1, 2, 3, 4, 5], 1_500));
  run.flush();
  if (!isInstalled(run, 40, { kind: 'setDecidedRound', ballot: ballot(3) })) return;
  run.idle();
  for (let i = 40; i < 46; i++) {
    run.submit(append(i, [i], 1_300));
    run.flush();
  }
  if (!isInstalled(run, 43, { kind: 'setPromise', ballot: ballot(4) })) return;
  run.submit(append(44, ['of another round'], 200), {
    kind: 'setAcceptedRound',
    ballot: ballot(4),
  });
  run.flush();
  run.idle();
}

/** Processes die while snapshots are written and removed, and a last one finds their leftovers. */
function leftovers(run: LogRun): void {
  run.submit(append(0, [1, 2, 3, 4, 5, 6], 900), { kind: 'setDecidedIdx', idx: 5 });
  run.flush();
  for (let i = 2; i < 5; i++) {
    run.snapshot(i, i);
    run.log.snapshots.create(i + 1).write(new Uint8Array(700).fill(i), () => undefined);
    run.open({ least: run.history.length - 1, most: run.history.length - 1 });
    run.log.snapshots.removeCovered();
  }
  run.idle();
}

export const WORKLOADS = {
  'entries are appended': appends,
  'entries are overwritten': overwrites,
  'the log moves on to new segments': segmentCuts,
  'it is closed and opened again': closes,
  'the tail is written anew at every opening': tailRewrites,
  'a snapshot takes the place of the first segments, and the next one': snapshots,
  'a snapshot of another server is installed': installs,
  'snapshots are left half written and half removed': leftovers,
} satisfies Record<string, Workload>;

export type WorkloadName = keyof typeof WORKLOADS;
export const WORKLOAD_NAMES = Object.keys(WORKLOADS) as readonly WorkloadName[];

/** Runs the whole workload on a new log. */
export async function lived(name: WorkloadName): Promise<LogRun> {
  const run = LogRun.onNewLog();
  const workload: Workload = WORKLOADS[name];
  await workload(run);
  return run;
}
