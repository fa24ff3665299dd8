/** Random commands give the same results and states on drafts as on real objects. */

import { expect, it } from 'vitest';

import { encodeData } from '../../../../../src/features/machine/state/data-codec.ts';
import { readOnlyView } from '../../../../../src/features/machine/state/read-only-view.ts';
import { sweep } from '../../../../support/sweep.ts';
import { Nodes } from './nodes.ts';
import { applyRandom, drawsOf, dump, randomState } from './random-commands.ts';

const SEED_COUNT = sweep({ part: 12, whole: 500 });
const BATCH_COUNT = 15;
const SHOW_STATE = -1;

function apply(state: object, seed: number): string {
  return seed === SHOW_STATE ? dump(state) : applyRandom(state, seed);
}

/** Runs commands on real objects, and undoes one by running the earlier ones again. */
class Model {
  readonly seed: number;
  state: object;
  readonly #successes: number[] = [];

  constructor(seed: number) {
    this.seed = seed;
    this.state = randomState(seed);
  }

  run(command: number): string {
    try {
      const result = encodeData(apply(this.state, command));
      this.#successes.push(command);
      return result;
    } catch (error) {
      this.state = randomState(this.seed);
      for (const each of this.#successes) apply(this.state, each);
      return (error as Error).message;
    }
  }
}

it.each([
  ['drafts', {}],
  ['a saved state', { save: (state: object) => state, restore: (saved: object) => saved }],
])('%s, a follower and a restarted node all agree with real objects', (_, conversions) => {
  for (let seed = 0; seed < SEED_COUNT; seed++) {
    const draw = drawsOf(seed);
    const machine = { initial: () => ({}), apply, ...conversions };
    const first = new Nodes(machine).follower.firstPatch({ state: randomState(seed), fields: [] });
    const [nodes, model] = [new Nodes(machine, first), new Model(seed)];
    for (let batch = 0; batch < BATCH_COUNT; batch++) {
      const where = `seed ${seed}, batch ${batch}`;
      const commands = Array.from({ length: 1 + draw(4) }, () => draw(1e9));
      if (draw(3) === 0) commands.push(SHOW_STATE);
      const replies = nodes
        .run(...commands)
        .map(({ reply }) => (reply.kind === 'applied' ? reply.result : reply.message));
      expect(replies, where).toEqual(commands.map((command) => model.run(command)));
      expect(dump(nodes.state, false), where).toBe(dump(model.state, false));
      const restarted = nodes.restarted();
      expect(restarted.encode(), where).toBe(nodes.follower.encode());
      expect(nodes.leader.encode(), where).toBe(nodes.follower.encode());
      if (draw(8) === 0) nodes.leader = restarted.copy();
    }
    expect(nodes.submit(SHOW_STATE)).toBe(dump(model.state));
    if ('save' in conversions) continue;
    const copy = encodeData(readOnlyView(nodes.state), 'copy');
    expect(copy).toBe(encodeData(model.state, 'copy'));
  }
});
