/** Bugs in how the nodes of a user's machine agree on which commands have failed. */

import type * as Probes from '../../features/machine/state/probe-scenarios.ts';
import type * as Scenarios from '../../features/machine/replica/outcome-scenarios.ts';
import type * as Checks from '../../features/machine/replica/verification-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const RECORDS = 'src/core/node/replica/outcomes/recorded-outcomes.ts';
const RECORDER = 'src/features/machine/replica/outcome-recorder.ts';
const PROBE = 'src/features/machine/state/write-probe.ts';
const RUNNER = 'src/features/machine/state/application/command-runner.ts';

/** test/long/bugbank-older-code.test.ts hunts the mutants that have this reason. */
export const NEEDS_OLDER_CODE = "it takes the seeds of a user's machine with older code";

function scenario(name: Exclude<keyof typeof Scenarios, 'shopCluster'>): Mutant['kill'] {
  return async (load: Load) =>
    (await load<typeof Scenarios>('test/features/machine/replica/outcome-scenarios.ts'))[name]();
}

const NEEDS_PROBED_MACHINE =
  'the hunt runs only the store; with a machine that has such a command, invariant 30 notices it';

function probeScenario(name: 'everyWriteIsUndone' | 'unfaithfulProbeIsDistrusted'): Mutant['kill'] {
  return async (load: Load) =>
    (await load<typeof Probes>('test/features/machine/state/probe-scenarios.ts'))[name]();
}

const VERIFIER = 'src/features/machine/state/verifier.ts';
const NEEDS_OTHER_EFFECT =
  'the older code of the simulator only throws, and never has another effect';

function checkScenario(
  name: Exclude<
    keyof typeof Checks,
    'assertStopped' | 'balancesIn' | 'bankWith' | 'stoppedByAnotherFee'
  >,
): Mutant['kill'] {
  return async (load: Load) =>
    (await load<typeof Checks>('test/features/machine/replica/verification-scenarios.ts'))[name]();
}

export const OUTCOME_MUTANTS: readonly Mutant[] = [
  {
    id: 230,
    title: 'a node applies a decided command before its record is decided',
    takenFrom: 'rule F6',
    edits: [
      {
        file: RECORDS,
        find: 'if (index >= this.#recordsFromIdx) this.#commandsEndIdx = index + 1;',
        replace: '',
      },
    ],
    unseenBySimulator: NEEDS_OLDER_CODE,
    kill: scenario('unrecordedCommandWaits'),
  },
  {
    id: 231,
    title: 'a node on which a recorded success throws goes on without the command',
    takenFrom: 'hashicorp/raft#307',
    edits: [{ file: RUNNER, find: '#state.runSucceeded(', replace: '#state.run(' }],
    unseenBySimulator: NEEDS_OLDER_CODE,
    kill: scenario('olderFollowerStops'),
  },
  {
    id: 232,
    title: 'a node runs a recorded failure, which takes effect under newer code',
    takenFrom: 'rule F6',
    edits: [
      {
        file: RUNNER,
        find: "if (recorded !== undefined) return { kind: 'threw', message: recorded.message };",
        replace: '',
      },
    ],
    unseenBySimulator: NEEDS_OLDER_CODE,
    kill: scenario('olderLeaderFailsForAll'),
  },
  {
    id: 233,
    title: 'a leader continues the dry run of an earlier ballot',
    takenFrom: 'rule F6',
    edits: [{ file: RECORDER, find: '    this.#dryRun = undefined;\n', replace: '' }],
    unseenBySimulator: NEEDS_OLDER_CODE,
    kill: scenario('lostEntriesLeaveNoTrace'),
  },
  {
    id: 234,
    title: 'a dry run keeps the changes of a command that threw',
    takenFrom: 'rule F2',
    edits: [{ file: RUNNER, find: '    this.#state.rollBack();\n', replace: '' }],
    unseenBySimulator: NEEDS_OLDER_CODE,
    kill: scenario('failuresLeaveNoTrace'),
  },
  {
    id: 235,
    title: 'a dry run starts without the sessions, and so skips their commands',
    takenFrom: 'rules F6 and C2',
    edits: [
      {
        file: 'src/core/store/kv/kv-state-machine.ts',
        find: 'Array.from(sessions.sessions(), (each) => ({ ...each }))',
        replace: '[]',
      },
    ],
    unseenBySimulator: NEEDS_OLDER_CODE,
    kill: scenario('retriesGetTheRecordedOutcome'),
  },
  {
    id: 236,
    title: 'a node ignores the records after it has loaded a snapshot',
    takenFrom: 'rule F6',
    edits: [
      {
        file: RECORDS,
        find: 'level >= OPERATOR_LEVEL ? appliedIdx : Infinity',
        replace: 'Infinity',
      },
    ],
    unseenBySimulator: NEEDS_OLDER_CODE,
    kill: scenario('snapshotsKeepFailures'),
  },
  {
    id: 237,
    title: 'a replay takes the failures from before the upgrade for recorded successes',
    takenFrom: 'rules F6 and O1',
    edits: [
      {
        file: RECORDS,
        find: 'if (index < this.#recordsFromIdx) return undefined;',
        replace: 'if (this.#recordsFromIdx === Infinity) return undefined;',
      },
    ],
    unseenBySimulator: NEEDS_OLDER_CODE,
    kill: scenario('upgradeStartsTheRecords'),
  },
  {
    id: 238,
    title: 'the rollback of a dry run repeats the last command of its checkpoint',
    takenFrom: 'rule F2',
    edits: [
      {
        file: 'src/features/machine/state/machine-state.ts',
        find: 'context.index <= index',
        replace: 'context.index < index',
      },
    ],
    unseenBySimulator: NEEDS_OLDER_CODE,
    kill: scenario('failuresLeaveNoTrace'),
  },
  {
    id: 239,
    title: 'a leader rolls back a large state without a busy notice, and is replaced',
    takenFrom: 'rule G27',
    edits: [{ file: RECORDER, find: ' && !(isLarge && copiesState)', replace: '' }],
    unseenBySimulator: 'work takes no virtual time, and the simulated states are small',
    kill: scenario('largeRollbackIsAnnounced'),
  },
  {
    id: 380,
    title: 'a probe misses a write whose interruption apply has caught',
    takenFrom: 'rule F8',
    edits: [{ file: PROBE, find: 'isUnchanged && !this.#isStopped', replace: 'isUnchanged' }],
    unseenBySimulator: NEEDS_PROBED_MACHINE,
    kill: probeScenario('everyWriteIsUndone'),
  },
  {
    id: 381,
    title: 'a probe misses a change of a date',
    takenFrom: 'rule F8',
    edits: [{ file: PROBE, find: '    this.#dates.push(copy);\n', replace: '' }],
    unseenBySimulator: NEEDS_PROBED_MACHINE,
    kill: probeScenario('everyWriteIsUndone'),
  },
  {
    id: 382,
    title: 'a dry run believes a probe that threw another error than the real run',
    takenFrom: 'rule F8',
    edits: [
      {
        file: 'src/features/machine/state/machine-state.ts',
        find: 'needsRollback: message !== expected',
        replace: 'needsRollback: expected === undefined',
      },
    ],
    unseenBySimulator: NEEDS_PROBED_MACHINE,
    kill: probeScenario('unfaithfulProbeIsDistrusted'),
  },
  {
    id: 383,
    title: 'a leader sheds no command, so that rollbacks starve the valid ones',
    takenFrom: 'rule F9',
    edits: [
      {
        file: 'src/features/machine/replica/rollbacks.ts',
        find: '    this.#waitedMs += this.#lastDurationMs;\n',
        replace: '',
      },
    ],
    unseenBySimulator: 'work takes no virtual time, and the simulated states are small',
    kill: scenario('rollbacksStarveNoCommand'),
  },
  {
    id: 1660,
    title: 'a node serves a result that differs from its record',
    takenFrom: 'rule F11',
    edits: [
      {
        file: VERIFIER,
        find: 'checksumOf(state.lastResult) !== recorded.result',
        replace: 'false',
      },
    ],
    unseenBySimulator: NEEDS_OTHER_EFFECT,
    kill: checkScenario('otherResultStopsTheReplay'),
  },
  {
    id: 1661,
    title: 'a replay skips every recorded state',
    takenFrom: 'rule F11',
    edits: [
      { file: RECORDS, find: 'state: isCompared ? state : undefined', replace: 'state: undefined' },
    ],
    unseenBySimulator: NEEDS_OTHER_EFFECT,
    kill: checkScenario('otherStateStopsTheReplay'),
  },
  {
    id: 1662,
    title: 'a raised revision is still compared with the old records',
    takenFrom: 'rule F11',
    edits: [
      {
        file: 'src/features/machine/state/machine-code.ts',
        find: 'machine.revision ?? 0',
        replace: '0',
      },
    ],
    unseenBySimulator: NEEDS_OTHER_EFFECT,
    kill: checkScenario('raisedRevisionGoesOn'),
  },
  {
    id: 1663,
    title: 'a leader records no large state for a snapshot',
    takenFrom: 'rule F11',
    edits: [{ file: RECORDER, find: 'application.checks?.requestState()', replace: 'void 0' }],
    unseenBySimulator: NEEDS_OTHER_EFFECT,
    kill: checkScenario('largeStateIsComparedBeforeItsSnapshot'),
  },
  {
    id: 1664,
    title: 'a node takes a snapshot of a state that was not compared',
    takenFrom: 'rule F11',
    edits: [
      {
        file: VERIFIER,
        find: 'this.awaitsComparison = recorded.state === undefined;',
        replace: '',
      },
    ],
    unseenBySimulator: NEEDS_OTHER_EFFECT,
    kill: checkScenario('snapshotWaitsForComparison'),
  },
  {
    id: 1665,
    title: 'a node compares its state with one that descends from another initial state',
    takenFrom: 'rule F11',
    edits: [
      {
        file: VERIFIER,
        find: 'recorded.state?.origin !== origin',
        replace: 'recorded.state === undefined',
      },
    ],
    unseenBySimulator: NEEDS_OTHER_EFFECT,
    kill: checkScenario('droppedFieldStopsNoNode'),
  },
];
