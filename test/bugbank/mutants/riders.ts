/** Mutants of the blocked pops that travel with the write that feeds them. */

import type * as Scenarios from '../../features/redis/gateway/rider-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const GATEWAY = 'src/features/redis/gateway';

const scenariosOf = (load: Load) =>
  load<typeof Scenarios>('test/features/redis/gateway/rider-scenarios.ts');

const ONE_PUSH = 'the simulator checks the order only if one push feeds waiters that are at rest';

export const RIDER_MUTANTS: readonly Mutant[] = [
  {
    id: 319,
    title: 'a rider takes an element for which an earlier client waits under another key',
    takenFrom: 'rule G84',
    edits: [
      {
        file: `${GATEWAY}/events/waiters.ts`,
        find: '.every((line) => line.firstExcept(riders)',
        replace: '.some((line) => line.firstExcept(riders)',
      },
    ],
    unseenBySimulator: ONE_PUSH,
    kill: async (load) => (await scenariosOf(load)).overtakesNoWaiterOfAnotherKey(),
  },
  {
    id: 320,
    title: 'a write passes over the waiters whose attempts in its batch have found nothing',
    takenFrom: 'rule G85',
    edits: [
      {
        file: `${GATEWAY}/requests/batcher.ts`,
        find: 'this.#settleAttempts(runs, answer);\n      this.#answerOthers(runs, answer);',
        replace: 'this.#answerOthers(runs, answer);\n      this.#settleAttempts(runs, answer);',
      },
    ],
    unseenBySimulator: ONE_PUSH,
    kill: async (load) => (await scenariosOf(load)).keepsItsPlaceAfterAWrongGuess(),
  },
  {
    id: 321,
    title: 'a waiter misses an element that a later command of the same entry has added',
    takenFrom: 'rule G85',
    edits: [
      {
        file: `${GATEWAY}/requests/batcher.ts`,
        find: 'at >= unchangedFrom',
        replace: "results[at]!.kind === 'blocked'",
      },
    ],
    unseenBySimulator: 'a later push to the same queue wakes the simulated worker',
    kill: async (load) => (await scenariosOf(load)).seesALaterChangeInItsEntry(),
  },
  {
    id: 322,
    title: "an idle worker gets the error of a producer's rejected write",
    takenFrom: 'rule G84',
    edits: [
      {
        file: `${GATEWAY}/events/waiter.ts`,
        find: 'else if (this.isRider) this.#continue();',
        replace: '',
      },
    ],
    unseenBySimulator: 'the simulator accepts the error of a full disk from any command',
    kill: async (load) => (await scenariosOf(load)).outlastsARejectedWrite(),
  },
  {
    id: 323,
    title: "a waiter rides in another user's batch, where that user's costly commands delay it",
    takenFrom: 'rule G84',
    edits: [
      {
        file: `${GATEWAY}/events/waiters.ts`,
        find: ' || waiter.units[0].user !== user',
        replace: '',
      },
    ],
    unseenBySimulator: 'the simulated gateways have no users',
    kill: async (load) => (await scenariosOf(load)).staysOutOfAnotherUsersBatch(),
  },
  {
    id: 324,
    title: "after an outage, Celery's heartbeat is answered while a rider pops its task",
    takenFrom: 'rule G31',
    edits: [
      {
        file: `${GATEWAY}/pipeline/pipeline.ts`,
        find: 'if (isOpen && !isRead) latePops',
        replace: 'if (false) latePops',
      },
    ],
    unseenBySimulator: 'no simulated worker closes its connection after a heartbeat',
    kill: async (load) => (await scenariosOf(load)).precedesALateHeartbeat(),
  },
  {
    id: 325,
    title: "a served client's next command overtakes the waiters that the same transaction feeds",
    takenFrom: 'rule G85',
    edits: [
      {
        file: `${GATEWAY}/requests/batcher.ts`,
        find: 'if (this.#afterDelivery === undefined) action();',
        replace: 'if (true) action();',
      },
    ],
    unseenBySimulator: ONE_PUSH,
    kill: async (load) => (await scenariosOf(load)).letsOtherWaitersGoBeforeItsNextCommand(),
  },
  {
    id: 326,
    title: 'a waiter misses a push in the entry after its attempt',
    takenFrom: 'rule G85',
    edits: [
      {
        file: `${GATEWAY}/requests/batcher.ts`,
        find: 'hasSeenEntry ? sinceIdx + 1',
        replace: 'hasSeenEntry ? sinceIdx + 2',
      },
    ],
    features: ['gateways'],
    kill: async (load) => (await scenariosOf(load)).seesTheNextEntry(),
  },
  {
    id: 364,
    title: 'a waiter that is woken for one list takes the element of an earlier waiter of another',
    takenFrom: 'omnikv 0.6.0, rule G17',
    edits: [
      {
        file: `${GATEWAY}/events/waiters.ts`,
        find: 'this.#withPredecessors(line.nextIdle(count), line)',
        replace: 'line.nextIdle(count)',
      },
    ],
    features: ['gateways'],
    kill: async (load) => (await scenariosOf(load)).keepsTheOrderOfWaitersOfTwoLists(),
  },
  {
    id: 365,
    title: 'a wave passes over a waiter whose attempt in the same batch has found nothing',
    takenFrom: 'rule G85',
    edits: [
      {
        file: `${GATEWAY}/requests/batcher.ts`,
        find: 'if (this.#afterAttempts === undefined) action();',
        replace: 'if (true) action();',
      },
    ],
    unseenBySimulator: ONE_PUSH,
    kill: async (load) => (await scenariosOf(load)).triesAWaiterOfItsOwnBatchAgain(),
  },
  {
    id: 1333,
    title: 'a batch of waiters overtakes an earlier one that must first open a session',
    takenFrom: 'rule G17',
    edits: [
      {
        file: `${GATEWAY}/requests/lanes.ts`,
        find: 'this.#paused.includes(lane)',
        replace: 'false',
      },
    ],
    unseenBySimulator: 'the two batches meet in too few seeds for a search',
    kill: async (load) => (await scenariosOf(load)).waitsForABatchThatOpensASession(),
  },
];
