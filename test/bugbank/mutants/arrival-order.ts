/** Mutants of the order between the connections of a gateway (G66 to G68). */

import type * as Scenarios from '../../features/redis/gateway/arrival-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const NOT_SHOWN = 'no seed with gateways has shown it';

const scenariosOf = (load: Load) =>
  load<typeof Scenarios>('test/features/redis/gateway/arrival-scenarios.ts');

export const ARRIVAL_ORDER_MUTANTS: readonly Mutant[] = [
  {
    id: 224,
    title: 'a subscription starts at the entry that counts it, so a later command overtakes it',
    takenFrom: 'rule G66',
    edits: [
      {
        file: 'src/features/redis/gateway/events/subscriptions.ts',
        find: 'await this.#count(subscriber, readEndIdx);',
        replace:
          'const counted = new Promise((resolve) => this.#afterWrite.push(resolve));' +
          'await this.#count(subscriber, readEndIdx); const countedIdx = await counted;' +
          'await join.started; join.startIdx = countedIdx ?? join.startIdx;',
      },
    ],
    features: ['gateways'],
    kill: async (load) => (await scenariosOf(load)).getsWhatFollowsALaterRead(),
  },
  {
    id: 225,
    title: 'a subscription starts at the first answer, although another batch has run before it',
    takenFrom: 'rule G66',
    edits: [
      {
        file: 'src/features/redis/gateway/requests/log-marks.ts',
        find: 'this.#marks[0]?.openCount === 0 &&',
        replace: 'this.#marks[0] !== undefined &&',
      },
    ],
    unseenBySimulator: NOT_SHOWN,
    kill: async (load) => (await scenariosOf(load)).getsAMessageWhoseAnswerIsLate(),
  },
  {
    id: 226,
    title: 'a subscriber gets a message that was acknowledged before its SUBSCRIBE arrived',
    takenFrom: 'rule G66',
    edits: [
      {
        file: 'src/features/redis/gateway/events/topic.ts',
        find: 'index >= fromIdx &&',
        replace: 'fromIdx !== Infinity &&',
      },
    ],
    unseenBySimulator: NOT_SHOWN,
    kill: async (load) => (await scenariosOf(load)).getsNothingThatWasAcknowledgedBefore(),
  },
  {
    id: 227,
    title: 'a read overtakes the blocked move that brings an element back to its key',
    takenFrom: 'rule G68',
    edits: [
      {
        file: 'src/features/redis/gateway/events/waiters.ts',
        find: 'if (!isWrite || lines.has(key)) found.add(line);',
        replace: '',
      },
    ],
    unseenBySimulator:
      'the simulator checks that a queue loses no job, but not when a move happens',
    kill: async (load) => (await scenariosOf(load)).findsACirclingElement(),
  },
  {
    id: 1704,
    title: 'an UNSUBSCRIBE whose entry is in doubt is confirmed before the last messages',
    takenFrom: 'rule G18',
    edits: [
      {
        file: 'src/features/redis/gateway/events/subscriptions.ts',
        find: 'await readEndIdx()',
        replace: '0',
      },
    ],
    unseenBySimulator: 'only one of 1,800 seeds has shown it, which is too rare for a search',
    kill: async (load) => (await scenariosOf(load)).getsTheLastMessageWithoutBeingUncounted(),
  },
];
