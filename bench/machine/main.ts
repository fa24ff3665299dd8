/**
 * A counter through `replicate`, against the store's `increment` in the same run. Each side has
 * three processes that sync their logs. The counter's callers run inside one of its nodes.
 *
 * npm run bench -- machine --repetitions 3 --duration 2
 */

import { fork, type ChildProcess } from 'node:child_process';
import { connect } from 'omnikv/client';

import { readArguments } from '../harness/arguments.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { closedLoopRate } from '../load/closed-loop-rate.ts';
import { compare, targetOf, type Comparison, type Rounds } from '../harness/comparison.ts';
import { omnikv } from '../omnikv/omnikv-system.ts';
import { stopAll } from '../processes.ts';
import { reportTargets } from '../harness/targets.ts';
import type { Question } from './node.ts';

const CALLERS = 256;

function nextMessage(child: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const onExit = (): void => reject(new Error('a node of the counter has exited'));
    child.once('exit', onExit).once('message', (message) => {
      child.off('exit', onExit);
      resolve(message);
    });
  });
}

function ask(child: ChildProcess, question: Question): Promise<unknown> {
  child.send(question);
  return nextMessage(child);
}

async function startCounter(directory: string) {
  const nodes = ['1', '2', '3'].map((id) =>
    fork(new URL('node.ts', import.meta.url), [directory, id]),
  );
  const stop = (): Promise<void> => stopAll(nodes);
  await Promise.all(nodes.map(nextMessage)).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return { nodes, stop };
}

async function compareCounters(
  nodes: readonly ChildProcess[],
  dir: string,
  rounds: Rounds,
): Promise<readonly Comparison[]> {
  const { durationMs } = rounds;
  const kv = await connect({ dir });
  const increments = (): Promise<number> => {
    return closedLoopRate(
      Array.from({ length: CALLERS }, () => () => kv.increment('counter')),
      durationMs,
    );
  };
  const row = (role: 'the leader' | 'a follower'): Promise<Comparison> => {
    const submits = async (): Promise<number> => {
      const leads = await Promise.all(nodes.map((node) => ask(node, 'isLeader')));
      const node = nodes[leads.indexOf(role === 'the leader')];
      if (node === undefined) throw new Error('the counter has no leader');
      return (await ask(node, { callers: CALLERS, durationMs })) as number;
    };
    const what = `A counter through replicate(), ${CALLERS} callers on ${role}`;
    return compare(what, '/s', "the store's increment", [submits, increments], rounds, {
      atLeast: 0.7,
    });
  };
  try {
    return [await row('the leader'), await row('a follower')];
  } finally {
    await kv.close();
  }
}

await runScript('machine', async () => {
  const given = readArguments({ repetitions: '3', duration: '2' });
  const rounds = { count: given.count('repetitions'), durationMs: given.count('duration') * 1_000 };
  const figures = await withStarted(startCounter, ({ nodes }) =>
    withStarted(
      (directory) => omnikv.start({ directory, nodeCount: 3 }),
      (_running, directory) => compareCounters(nodes, directory, rounds),
    ),
  );
  reportTargets({ targets: figures.map(targetOf), figures }, given.isJson);
});
