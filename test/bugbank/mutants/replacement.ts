/** Mutants of `omnikv undo` and `import --replace` (G48 to G51, G78, G79, G95, Y33, Y57 to Y59). */

import type * as Swaps from '../../core/store/kv/redis/table-swap-scenarios.ts';
import type * as Scenarios from '../../features/redis/replica/replacement-scenarios.ts';
import type * as Flushes from '../../features/backup/archive/flush-scenarios.ts';
import type * as Interrupted from '../../features/transfer/import/interrupted-replacement.ts';
import type * as Nodes from '../../features/transfer/undo/node-scenarios.ts';
import type * as Carrying from '../../features/transfer/undo/interrupted-carrying.ts';
import type { Load, Mutant } from '../mutant.ts';

const APPLIER = 'src/core/store/kv/apply-exchange.ts';
const COMMANDS = 'src/features/redis/engine/commands/replacement.ts';
const QUOTA = 'src/features/redis/engine/execution/exchange.ts';
const NO_COMMAND = 'the seeds send the steps of a replacement themselves, and run no command';
const NO_CACHE = 'no seed replaces keys beside a cache that is nearly too small for them';
const features = ['replacements'] as const;

const scenariosOf = (load: Load) =>
  load<typeof Scenarios>('test/features/redis/replica/replacement-scenarios.ts');

const swapsOf = (load: Load) =>
  load<typeof Swaps>('test/core/store/kv/redis/table-swap-scenarios.ts');

const interruptedOf = (load: Load) =>
  load<typeof Interrupted>('test/features/transfer/import/interrupted-replacement.ts');

/** At this step, the command has read the record and the guarded keys of the batch with a custom id. */
const BEFORE_CUSTOM_ID = 21;

const nodesOf = (load: Load) => load<typeof Nodes>('test/features/transfer/undo/node-scenarios.ts');
const carryingOf = (load: Load) =>
  load<typeof Carrying>('test/features/transfer/undo/interrupted-carrying.ts');

export const REPLACEMENT_MUTANTS: readonly Mutant[] = [
  {
    id: 185,
    title: 'a command after an exchange runs on the keys that it has replaced',
    takenFrom: 'rule G49',
    edits: [
      {
        file: 'src/features/redis/engine/execution/batch-executor.ts',
        find: 'if (this.#options.draft.overlay.hasExchange) return true;',
        replace: '',
      },
    ],
    features,
    kill: async (load) => (await scenariosOf(load)).endsItsRound(),
  },
  {
    id: 186,
    title: 'a round runs while an exchange is in flight',
    takenFrom: 'rule G49',
    edits: [
      {
        file: 'src/features/redis/replica/overlap.ts',
        find: 'if (draft.overlay.hasExchange) return;',
        replace: 'if (draft.overlay.hasExchange) effects.length = 0;',
      },
    ],
    unseenBySimulator: 'no known seed writes a replaced key in a round that overlaps the exchange',
    kill: async (load) => (await scenariosOf(load)).overlapsNoRound(),
  },
  {
    id: 187,
    title: 'an exchange does not keep the native keys that it replaces',
    takenFrom: 'rule G48',
    edits: [
      { file: APPLIER, find: 'copyNative(name, store, staged, index)', replace: '0' },
      {
        file: APPLIER,
        find: 'store.exchange(staged, this.#index);',
        replace: 'store.exchange(staged, this.#index); staged.take();',
      },
    ],
    features,
    kill: async (load) => (await scenariosOf(load)).keepsWhatItReplaces(),
  },
  {
    id: 188,
    title: 'a client that missed the reply to its exchange drops the replaced keys',
    takenFrom: 'rule G50',
    edits: [{ file: COMMANDS, find: ' && current.phase === phase', replace: '' }],
    features,
    kill: async (load) => (await scenariosOf(load)).keepsWhatItReplaces(),
  },
  {
    id: 189,
    title: 'a repeated exchange brings the replaced keys back',
    takenFrom: 'rule G50',
    edits: [{ file: COMMANDS, find: " && current.phase === 'staging'", replace: '' }],
    features,
    kill: async (load) => (await scenariosOf(load)).happensOnce(),
  },
  {
    id: 190,
    title: 'an exchange removes a key that its source had to skip',
    takenFrom: 'rule G48',
    edits: [{ file: APPLIER, find: 'kept.has(key)', replace: 'false' }],
    features,
    kill: async (load) => (await scenariosOf(load)).staysWithinItsSelection(),
  },
  {
    id: 295,
    title: 'a replacement drops the replaced keys before it has saved them',
    takenFrom: 'rule G78',
    edits: [
      {
        file: 'src/features/transfer/import/replace-keys.ts',
        find: 'const saved = await save(id);',
        replace: "await replacements.end(id, 'exchanged'); const saved = await save(id);",
      },
    ],
    unseenBySimulator: NO_COMMAND,
    kill: async (load) => {
      await (await interruptedOf(load)).runScenario({ step: 0, fault: 'none', ending: 'survives' });
    },
  },
  {
    id: 296,
    title: 'one slow reply discards the staged keys',
    takenFrom: 'rule G79',
    edits: [
      {
        file: 'src/features/transfer/import/replacement-client.ts',
        find: 'return persistentClient(this.#client, options);',
        replace: 'return this.#client;',
      },
    ],
    unseenBySimulator: NO_COMMAND,
    kill: async (load) => {
      await (
        await interruptedOf(load)
      ).runScenario({ step: 10, fault: 'stall', ending: 'survives' });
    },
  },
  {
    id: 297,
    title: 'a key that an exchange replaces also counts as evictable',
    takenFrom: 'rule G51',
    edits: [{ file: QUOTA, find: 'evictableBytes -= saving.value.evictableBytes;', replace: '' }],
    unseenBySimulator: NO_CACHE,
    kill: async (load) => (await scenariosOf(load)).countsNoReplacedKeyTwice(),
  },
  {
    id: 298,
    title: 'an exchange counts keys without a TTL as free under a volatile policy',
    takenFrom: 'rule G51',
    edits: [
      { file: QUOTA, find: 'overlay.expiringBytesOf(db)', replace: 'overlay.usedBytesOf(db)' },
    ],
    unseenBySimulator: NO_CACHE,
    kill: async (load) => (await scenariosOf(load)).countsOnlyWhatCanBeEvicted(),
  },
  {
    id: 299,
    title: 'an undo assumes that the entries which it cannot read have no flush',
    takenFrom: 'rule Y33',
    edits: [
      {
        file: 'src/features/backup/archive/recent-flushes.ts',
        find: 'idx < range.toIdx ? range.toIdx : neededIdx',
        replace: 'neededIdx',
      },
    ],
    unseenBySimulator: NO_COMMAND,
    kill: async (load) =>
      (
        await load<typeof Flushes>('test/features/backup/archive/flush-scenarios.ts')
      ).waitsOnlyForFlushes(),
  },
  {
    id: 830,
    title: 'an undo from the nodes counts as one of an earlier history',
    takenFrom: 'rule Y57',
    edits: [
      {
        file: 'src/features/transfer/undo/past/undone-flushes.ts',
        find: ' || [a.history, b.history].includes(LIVE_HISTORY)',
        replace: '',
      },
    ],
    unseenBySimulator: NO_COMMAND,
    kill: async (load) => (await nodesOf(load)).recognisesTheOtherSource(),
  },
  {
    id: 831,
    title: 'an undo overlooks a gap between the records of two nodes',
    takenFrom: 'rule Y58',
    edits: [
      {
        file: 'src/features/transfer/undo/past/node-records.ts',
        find: 'range.fromIdx <= idx',
        replace: 'true',
      },
    ],
    unseenBySimulator: NO_COMMAND,
    kill: async (load) => (await nodesOf(load)).proposesOnlyWhatIsKnown(),
  },
  {
    id: 832,
    title: 'an undo goes back to where the kept log ends',
    takenFrom: 'rule Y59',
    edits: [
      {
        file: 'src/features/transfer/undo/past/nodes-past.ts',
        find: 'stateMachine.appliedIdx !== toIdx',
        replace: 'false',
      },
    ],
    unseenBySimulator: NO_COMMAND,
    kill: async (load) => (await nodesOf(load)).replaysEveryEntryOrFails(),
  },
  {
    id: 393,
    title: 'two commands carry the same jobs',
    takenFrom: 'rule G95',
    edits: [
      { file: COMMANDS, find: "(context.setting(key) ?? '') !== expected", replace: 'false' },
    ],
    unseenBySimulator: NO_COMMAND,
    kill: async (load) => {
      const { runScenario } = await carryingOf(load);
      await runScenario({ step: 12, fault: 'none', ending: 'rival' });
    },
  },
  {
    id: 394,
    title: 'a carried job overwrites one that a producer has just added',
    takenFrom: 'rule G95',
    edits: [
      {
        file: COMMANDS,
        find: 'value !== undefined && !(isCollection(value) && value.type === type)',
        replace: 'false',
      },
    ],
    unseenBySimulator: NO_COMMAND,
    kill: async (load) => {
      const { runScenario } = await carryingOf(load);
      await runScenario({ step: BEFORE_CUSTOM_ID, fault: 'none', ending: 'survives' });
    },
  },
  {
    id: 400,
    title: 'a snapshot gives swapped keys the versions that they were staged with',
    takenFrom: 'rule O16',
    edits: [
      {
        file: 'src/core/store/kv/table/frozen-rows.ts',
        find: 'this.#minVersion = source.minVersion;',
        replace: 'this.#minVersion = 0;',
      },
    ],
    features: ['swaps', 'coordination'],
    kill: async (load) => (await swapsOf(load)).writesEqualSnapshots(0),
  },
  {
    id: 401,
    title: 'a watch is answered before the changes of a swap are recorded',
    takenFrom: 'rule W10',
    edits: [
      {
        file: 'src/core/node/replica/watch/watch-polls.ts',
        find: '(W10).\n    if (!this.#backlog.isEmpty) return;',
        replace: '(W10).',
      },
    ],
    features: ['swaps', 'coordination'],
    kill: async (load) => (await swapsOf(load)).watchesMissNothing(0),
  },
  {
    id: 402,
    title: 'a SCAN continues at its row in a swapped table',
    takenFrom: 'rule G4',
    edits: [
      {
        file: 'src/features/redis/engine/execution/row-cursors.ts',
        find: '(Number(generation ?? 0) + 1) % GENERATION_COUNT',
        replace: '0',
      },
    ],
    unseenBySimulator: 'no seed has more keys than one page of a SCAN',
    kill: async (load) => (await scenariosOf(load)).hidesNoKeyFromAScan(),
  },
];
