/**
 * The CPU time of a command on a state of 10,000 rows, in this build and in another one. All nodes run
 * in this process, and the two builds get the load in alternating slices.
 *
 * npm run bench -- machine-state --against ../omnikv-0.11.0 --slices 7
 */

import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as thisBuild from 'omnikv';

import { readArguments } from '../harness/arguments.ts';
import { runScript, withDirectory } from '../harness/script.ts';
import { WORKLOADS, type Workload } from './workloads.ts';

type Build = typeof thisBuild;

const WARM_UP_SLICES = 2;

async function start(build: Build, workload: Workload, directory: string) {
  const { machine, nodeCount, callers, commandCount } = workload;
  const ids = Array.from({ length: nodeCount }, (_, at) => at + 1);
  const peers = Object.fromEntries(ids.map((id) => [id, `${directory}-${id}.sock`]));
  // A slice can block all nodes for longer than the usual election timeout.
  const options = { peers, electionTimeoutMs: 5_000, deadlineMs: 120_000 };
  const nodes = await Promise.all(
    ids.map((node) => build.replicate(machine, { ...options, dir: `${directory}-${node}`, node })),
  );
  let command = 0;
  await nodes[0]!.submit(command);
  /** Returns the CPU time of a command, in microseconds. */
  async function runSlice(): Promise<number> {
    const leader = nodes.find((node) => node.isLeader) ?? nodes[0]!;
    const [before, end] = [process.cpuUsage(), command + commandCount];
    const call = async (): Promise<void> => {
      while (command < end) await leader.submit(++command);
    };
    await Promise.all(Array.from({ length: callers }, call));
    const { user, system } = process.cpuUsage(before);
    return (user + system) / commandCount;
  }
  return { runSlice, close: () => Promise.all(nodes.map((node) => node.close())) };
}

function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

async function measure(builds: readonly Build[], workload: Workload, sliceCount: number) {
  return await withDirectory(async (directory) => {
    const clusters = await Promise.all(
      builds.map((build, at) => start(build, workload, join(directory, String(at)))),
    );
    const times = builds.map((): number[] => []);
    try {
      for (let slice = 0; slice < WARM_UP_SLICES + sliceCount; slice++)
        for (const [at, cluster] of clusters.entries()) times[at]!.push(await cluster.runSlice());
    } finally {
      await Promise.all(clusters.map((cluster) => cluster.close()));
    }
    return times.map((each) => medianOf(each.slice(WARM_UP_SLICES)));
  });
}

await runScript('machine-state', async () => {
  const workloads = WORKLOADS.map(({ name }) => name).join();
  const given = readArguments({ against: '', slices: '7', workloads });
  const others = given.list('against').map((checkout) => {
    return import(pathToFileURL(resolve(checkout, 'dist/esm/index.js')).href) as Promise<Build>;
  });
  const builds = [thisBuild, ...(await Promise.all(others))];
  for (const workload of WORKLOADS.filter(({ name }) => given.subset('workloads').includes(name))) {
    const [own = 0, ...times] = await measure(builds, workload, given.count('slices'));
    const ratios = times.map((time) => `, ${(own / time).toFixed(2)} times ${time.toFixed(0)} µs`);
    const line = given.isJson
      ? JSON.stringify({ workload: workload.name, cpuMicroseconds: [own, ...times] })
      : `${workload.name}: ${own.toFixed(0)} µs${ratios.join('')}`;
    process.stdout.write(`${line}\n`);
  }
});
