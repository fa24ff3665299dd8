/** Bugs in how the effects of a user's machine reach the log and the nodes. */

import type * as Scenarios from '../../features/machine/replica/effect-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const OUTCOMES = 'src/features/machine/replica';
const APPLICATION = 'src/features/machine/state/application/machine-application.ts';

/** test/long/bugbank-older-code.test.ts hunts the mutants that have this reason. */
export const NEEDS_RELEASES = "it takes the seeds of a user's machine with several releases";

function scenario(name: keyof typeof Scenarios): Mutant['kill'] {
  return async (load: Load) =>
    (await load<typeof Scenarios>('test/features/machine/replica/effect-scenarios.ts'))[name]();
}

export const MACHINE_EFFECT_MUTANTS: readonly Mutant[] = [
  {
    id: 1970,
    title: 'a node runs a command with its own release, instead of applying its effect',
    takenFrom: 'rule F16',
    edits: [
      {
        file: APPLICATION,
        find: '    this.#state.apply(patch);\n',
        replace: '    if (this.#range === undefined) this.#state.apply(patch);\n',
      },
      {
        file: APPLICATION,
        find: 'if (isEffect(recorded)) return recorded.reply;',
        replace: `if (isEffect(recorded)) {
          this.#state.run(operation.command, { index, ...this.time });
          this.#state.settle();
          return recorded.reply;
        }`,
      },
    ],
    unseenBySimulator: NEEDS_RELEASES,
    kill: scenario('releaseRewritesNoHistory'),
  },
  {
    id: 1971,
    title: 'a record counts from its first piece',
    takenFrom: 'rule F16',
    edits: [
      {
        file: 'src/core/node/replica/outcomes/recorded-outcomes.ts',
        find: 'this.#pieces.add(effects);',
        replace: '(this.#pieces.add(effects) ?? []);',
      },
    ],
    unseenBySimulator: NEEDS_RELEASES,
    kill: scenario('cutRecordCountsForNothing'),
  },
  {
    id: 1972,
    title: 'a leader whose save drops stored data writes the state',
    takenFrom: 'rule F17',
    edits: [
      {
        file: APPLICATION,
        find: '    copy.advance(this.time);\n',
        replace: '    copy.advance(this.time);\n    copy.#state.unfitness = undefined;\n',
      },
    ],
    unseenBySimulator: NEEDS_RELEASES,
    kill: scenario('olderSaveHandsOver'),
  },
  {
    id: 1973,
    title: 'a leader whose save drops stored data rejects a command that a member could run',
    takenFrom: 'rule F17',
    edits: [
      { file: `${OUTCOMES}/unfit-leader.ts`, find: '= this.#othersInOrder();', replace: '= [];' },
    ],
    unseenBySimulator: 'a rejected command breaks no invariant',
    kill: scenario('olderSaveHandsOver'),
  },
  {
    id: 1974,
    title: 'a node takes no snapshot after its upgrade, so that a later release runs old commands',
    takenFrom: 'rule F18',
    edits: [
      { file: APPLICATION, find: '#snapshotNeededIdx = index + 1;', replace: '#nowMs += 0;' },
    ],
    unseenBySimulator: 'the upgrades of the simulator keep their release',
    kill: scenario('upgradeEndsDifferencesAndOldCommands'),
  },
  {
    id: 1975,
    title: 'the feed passes over the commands from before the upgrade',
    takenFrom: 'rule F19',
    edits: [
      {
        file: `${OUTCOMES}/applied-commands.ts`,
        find: 'index < this.#effectsFromIdx',
        replace: 'this.#effectsFromIdx < 0',
      },
    ],
    unseenBySimulator: 'the simulator has no feed',
    kill: scenario('feedSkipsNoCommand'),
  },
];
