/**
 * What a server for development costs: `omnikv dev`, beside `omnikv run --init` and `redis-server`.
 *
 * npm run bench -- dev --repetitions 3 --idle 60
 *
 * The servers start in turn, each in a new directory, and a start's figures are medians. They then idle
 * side by side, because the machine's speed drifts. Every figure covers all processes of a server.
 */

import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { readArguments } from '../harness/arguments.ts';
import { format } from '../harness/comparison.ts';
import { median } from '../harness/figures.ts';
import { reportRows, type Row } from '../harness/rows.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { BIN } from '../omnikv/omnikv-system.ts';
import { freePorts } from '../ports.ts';
import { residentMb, startProcess, stopProcess, untilReady } from '../processes.ts';

/** A start is short and varies widely, so each repetition times several. */
const STARTS_PER_REPETITION = 3;
/** V8 compiles and collects garbage for a while after a start. */
const SETTLE_MS = 20_000;
const POLL_MS = 2;
const START_TIMEOUT_MS = 60_000;

const FIGURES = {
  startMs: ['Time to the first `SET`', 'ms'],
  startCpuMs: ['CPU time until then', 'ms'],
  idleCpuMs: ['CPU time in an idle second', 'ms'],
  memoryMb: ['Resident memory of all processes', 'MB'],
} as const;

type Figure = keyof typeof FIGURES;
type Sample = Partial<Record<Figure, number>>;
type Server = (port: string) => readonly [string, ...string[]];

/** Reads a file of /proc for each thread of a process. */
function ofThreads(osPid: number, file: string): string[] {
  const tasks = `/proc/${osPid}/task`;
  return readdirSync(tasks).map((thread) => readFileSync(join(tasks, thread, file), 'utf8'));
}

function treeOf(osPid: number): number[] {
  const children = ofThreads(osPid, 'children').join(' ').match(/\d+/g) ?? [];
  return [osPid, ...children.flatMap((child) => treeOf(Number(child)))];
}

/** The scheduler counts nanoseconds. The usual ticks of 10 ms are too coarse for an idle server. */
function scheduledMs(osPids: readonly number[]): number {
  const lines = osPids.flatMap((osPid) => ofThreads(osPid, 'schedstat'));
  return lines.reduce((sum, line) => sum + Number.parseInt(line, 10) / 1e6, 0);
}

async function acceptsSet(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  try {
    socket.write('SET first 1\r\n');
    return String(await Promise.race([once(socket, 'data'), once(socket, 'end')])) === '+OK\r\n';
  } finally {
    socket.destroy();
  }
}

async function withServer<Result>(
  server: Server,
  use: (osPids: readonly number[], startMs: number) => Result | Promise<Result>,
): Promise<Result> {
  const port = (await freePorts(1))[0]!;
  const [program, ...args] = server(String(port));
  const start = (cwd: string) => {
    const startedMs = performance.now();
    const child = startProcess(program, args, join(cwd, 'server.log'), { cwd });
    return Promise.resolve({ child, startedMs, stop: () => stopProcess(child) });
  };
  return await withStarted(start, async ({ child, startedMs }) => {
    await untilReady(program, () => acceptsSet(port), START_TIMEOUT_MS, POLL_MS);
    const startMs = performance.now() - startedMs;
    return await use(treeOf(child.pid!), startMs);
  });
}

/** Starts the servers one by one, and measures them all over the same time. */
async function measureIdle(
  [next, ...rest]: readonly Server[],
  seconds: number,
  running: readonly (readonly number[])[] = [],
): Promise<Sample[]> {
  if (next !== undefined)
    return await withServer(next, (osPids) => measureIdle(rest, seconds, [...running, osPids]));
  await sleep(SETTLE_MS);
  const beforeMs = running.map(scheduledMs);
  await sleep(1_000 * seconds);
  return running.map((osPids, at) => ({
    idleCpuMs: (scheduledMs(osPids) - beforeMs[at]!) / seconds,
    memoryMb: osPids.reduce((sum, osPid) => sum + residentMb(osPid), 0),
  }));
}

function rowOf(figure: Figure, servers: readonly (readonly Sample[])[]): Row {
  const [what, unit] = FIGURES[figure];
  const medians = servers.map((samples) =>
    median(samples.flatMap((sample) => sample[figure] ?? [])),
  );
  const ratio = medians[0]! / medians[1]!;
  return {
    cells: [what, ...medians.map((value) => format(value, unit))],
    target: {
      what,
      measured: `${ratio.toFixed(2)} × run --init`,
      target: '≤ 1 ×',
      holds: ratio <= 1,
    },
  };
}

await runScript('dev', async () => {
  const given = readArguments({ repetitions: '3', idle: '60', baseline: BIN });
  const baseline = resolve(given.list('baseline').join());
  const servers: readonly Server[] = [
    (port) => [process.execPath, BIN, 'dev', '--port', port],
    (port) => [
      process.execPath,
      baseline,
      'run',
      '--init',
      '--redis',
      port,
      '--no-password',
      '--dir',
      '.',
    ],
    (port) => ['redis-server', '--bind', '127.0.0.1', '--port', port, '--save', ''],
  ];
  const samples = (await measureIdle(servers, given.count('idle'))).map((idle) => [idle]);
  for (let start = 0; start < STARTS_PER_REPETITION * given.count('repetitions'); start++) {
    for (const [at, server] of servers.entries()) {
      await withServer(server, (osPids, startMs) =>
        samples[at]!.push({ startMs, startCpuMs: scheduledMs(osPids) }),
      );
    }
  }
  reportRows(
    (Object.keys(FIGURES) as Figure[]).map((figure) => rowOf(figure, samples)),
    given.isJson,
  );
});
