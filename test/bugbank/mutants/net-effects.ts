/** Mutants of the net results that the leader logs for a batch (G53, G54). */

import assert from 'node:assert/strict';

import type * as CodecModule from '../../../src/core/store/kv/redis/effect-codec.ts';
import type * as ComparisonModule from '../../features/redis/engine/net-comparison.ts';
import type * as RedisWorldModule from '../../features/redis/replica/redis-world.ts';
import type { Load, Mutant } from '../mutant.ts';

const EXECUTION = 'src/features/redis/engine/execution';
const NET_EFFECTS = `${EXECUTION}/net-effects.ts`;
const features = ['redis', 'parts'] as const;

async function compare(load: Load): Promise<void> {
  const module = await load<typeof ComparisonModule>(
    'test/features/redis/engine/net-comparison.ts',
  );
  module.compareWithSingleEdits(1);
}

export const NET_EFFECT_MUTANTS: readonly Mutant[] = [
  {
    id: 194,
    title: 'a net result loses the TTL of its key',
    takenFrom: 'rule G53',
    edits: [{ file: NET_EFFECTS, find: 'entry.expiry !== NO_EXPIRY', replace: 'false' }],
    features,
    kill: compare,
  },
  {
    id: 195,
    title: 'a net result passes the copy, flush or swap of its key',
    takenFrom: 'rule G53',
    edits: [{ file: NET_EFFECTS, find: ') open = [];', replace: ') return;' }],
    unseenBySimulator: 'the modelled keys are never copied, flushed or swapped',
    kill: compare,
  },
  {
    id: 197,
    title: 'the net result of a list wakes no blocked client',
    takenFrom: 'rule G53',
    edits: [
      {
        file: 'src/features/redis/replica/event-feed.ts',
        find: 'effect.content.size > 0',
        replace: 'false',
      },
    ],
    features,
    async kill(load) {
      const { RedisWorld } = await load<typeof RedisWorldModule>(
        'test/features/redis/replica/redis-world.ts',
      );
      const world = new RedisWorld();
      const { sinceIdx } = world.write('RPUSH jobs a b', 'PUBLISH news a');
      const events = world.events(world.leader, world.poll(world.leader, sinceIdx));
      assert.ok(events.some(({ kind }) => kind === 'key'));
    },
  },
  {
    id: 198,
    title: 'a net result hides a take from the reserve',
    takenFrom: 'rule G53',
    edits: [{ file: NET_EFFECTS, find: 'sum + takenCountOf(each.edit)', replace: 'sum' }],
    unseenBySimulator: 'the model allows a full store to reject any write that grows it',
    kill: compare,
  },
  {
    id: 199,
    title: 'a node stores a leaf from the log whose members are not sorted',
    takenFrom: 'rule G54',
    edits: [
      {
        file: 'src/core/store/kv/redis/effect-codec.ts',
        find: '!isCanonical(type, content)',
        replace: 'false',
      },
    ],
    unseenBySimulator: 'the check is a second defence: no leader creates such a leaf',
    async kill(load) {
      const { readEffects } = await load<typeof CodecModule>(
        'src/core/store/kv/redis/effect-codec.ts',
      );
      const read = (leaf: string) => [
        ...readEffects(Buffer.from(`\x0d\0\x01k\x03\x04${leaf}\0\0`)),
      ];
      assert.equal(read('\x01a\x01b').length, 1);
      assert.throws(() => read('\x01b\x01a'));
    },
  },
];
