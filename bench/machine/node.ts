/** One node of a replicated counter. The parent asks it for its role, or to run the callers. */

import { join } from 'node:path';
import { defineMachine, replicate } from 'omnikv';

import { closedLoopRate } from '../load/closed-loop-rate.ts';

export type Question = { readonly callers: number; readonly durationMs: number } | 'isLeader';

const counter = defineMachine({
  name: 'counter/1',
  initial: () => ({ count: 0 }),
  apply: (state, by: number) => (state.count += by),
});

const [directory = '', id = ''] = process.argv.slice(2);
const peers = Object.fromEntries([1, 2, 3].map((pid) => [pid, join(directory, `${pid}.sock`)]));
const node = await replicate(counter, { dir: join(directory, id), node: Number(id), peers });

async function answer(question: Question): Promise<number | boolean> {
  if (question === 'isLeader') return node.isLeader;
  const calls = Array.from({ length: question.callers }, () => () => node.submit(1));
  return await closedLoopRate(calls, question.durationMs);
}

process.on('message', (question: Question) => {
  void answer(question).then((result) => process.send?.(result));
});
process.on('disconnect', () => void node.close());
process.send?.('ready');
