/** Mutants of `appendNotify` (Z25). They are also the controls of the library's random runs. */

import type * as Runs from '../../core/log/library/fault-run.ts';
import type * as Stories from '../../core/log/library/returning-leader.ts';
import type { Edit, Load, Mutant } from '../mutant.ts';
import { loaderOf } from '../loader.ts';

const LIBRARY = 'src/core/log/library';
const CALLS = `${LIBRARY}/awaited-appends.ts`;
const LINEAGE = `${LIBRARY}/log-lineage.ts`;
const FORWARDING = `${LIBRARY}/forwarding.ts`;

type Check = (library: Runs.Library) => Promise<unknown>;

const helper = <Module>(name: string) => loaderOf('')<Module>(`test/core/log/library/${name}`);

/** The run of this seed fails with the mutant. If the runs change, search from seed 1 for another. */
const run =
  (seed: number): Check =>
  async (library) =>
    await (await helper<typeof Runs>('fault-run.ts')).sweepRuns(library, [seed, seed]);

/** Few random runs elect a leader a second time at the right moment. */
const story =
  (name: keyof typeof Stories): Check =>
  async (library) =>
    await (await helper<typeof Stories>('returning-leader.ts'))[name](library);

function mutant(id: number, title: string, check: Check, edit: Edit): Mutant {
  const kill = async (load: Load) => void (await check(await load<Runs.Library>('src/index.ts')));
  const unseenBySimulator = "the simulator runs nodes, and not the library's class";
  return { id, title, takenFrom: 'rule Z25', edits: [edit], kill, unseenBySimulator };
}

export const AWAITED_APPEND_MUTANTS: readonly Mutant[] = [
  mutant(1930, 'a call resolves although a later leader has replaced its entry', run(4), {
    file: LINEAGE,
    find: 'this.#keptIdx = Math.min(this.#keptIdx, fromIdx);',
    replace: '',
  }),
  mutant(1931, 'an entry is proposed again although the new leader may have adopted it', run(3), {
    file: CALLS,
    find: 'call.earlierIdx < adoptedIdx',
    replace: 'false',
  }),
  mutant(
    1932,
    'a leader appends an entry that was meant for its earlier ballot',
    story('ignoresALateEntry'),
    {
      file: FORWARDING,
      find: '(leader === undefined || !ballotsEqual(ballot, leader.ballot))',
      replace: 'leader === undefined',
    },
  ),
  mutant(1933, 'a change of members makes outcomes unknown although the leader stays', run(13), {
    file: CALLS,
    find: 'earlier !== undefined && continues(leadership, earlier)',
    replace: 'false',
  }),
  mutant(1934, 'a call waits for ever if its entry has reached the leader too late', run(4), {
    file: CALLS,
    find: "if (state === 'appended' && idx < keptIdx)",
    replace: "if (state === 'late' || (state === 'appended' && idx < keptIdx))",
  }),
  mutant(1935, 'an entry that a leader may have appended is reported as lost', run(3), {
    file: CALLS,
    find: 'lowestIdxOf(call) === Infinity',
    replace: 'true',
  }),
  mutant(
    1936,
    'a leader vouches for its earlier indices although its log was cut since',
    story('forgetsAReplacedEntry'),
    {
      file: LINEAGE,
      find: 'if (fromIdx < acceptedIdx) this.#firstBallot = undefined;',
      replace: '',
    },
  ),
  {
    ...mutant(1937, 'a call takes a fetched entry of a later round for its own', run(110), {
      file: 'src/core/log/omnipaxos/log/replicated-log.ts',
      find: 'this.#watcher?.noteLaterRound(this.#decidedIdx, this.#acceptedIdx);',
      replace: ';',
    }),
    unseenBySearch: 'the search makes no awaited append',
  },
];
