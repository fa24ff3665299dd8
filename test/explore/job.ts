/** One search of one scenario, on the source or on a mutant, with the replay of what it finds. */

import type { Mutant } from '../bugbank/mutant.ts';
import { withGenerated } from './generated/mutants.ts';
import { loadProtocol, type Protocol } from './model/load-protocol.ts';
import type { Scenario } from './model/scenario.ts';
import { replay } from './replay.ts';
import { Search, type Counts, type SearchOptions } from './search/search.ts';

export interface Job {
  readonly name: string;
  readonly scenario: Scenario;
  /** A mutant of the bug bank, or the name of a generated one. */
  readonly mutant?: Pick<Mutant, 'id' | 'title' | 'edits'> | string | undefined;
  readonly maxStates: number;
}

export type Outcome = { readonly counts: Counts } & (
  | { readonly kind: 'holds' | 'unfinished' }
  | { readonly kind: 'found'; readonly message: string; readonly transcript: string }
);

/** Jobs on the source share one bundle, which V8 then has to optimize only once. */
let source: Promise<Protocol> | undefined;

/** Rejects if the search itself fails, which includes a finding that the replay does not confirm. */
export async function runJob(job: Job, onProgress?: SearchOptions['onProgress']): Promise<Outcome> {
  const { mutant } = job;
  const run = (protocol: Protocol): Outcome => runOn(protocol, job, onProgress);
  if (typeof mutant === 'string') return withGenerated(mutant, run);
  const loading = mutant === undefined ? (source ??= loadProtocol()) : loadProtocol(mutant.edits);
  return run(await loading);
}

function runOn(protocol: Protocol, job: Job, onProgress: SearchOptions['onProgress']): Outcome {
  const { name, scenario, mutant, maxStates } = job;
  const setup = { protocol, scenario };
  const search = new Search(setup, { maxStates, onProgress });
  const result = search.run();
  const { counts } = search;
  if (result.kind !== 'found') return { kind: result.kind, counts };
  const subject =
    typeof mutant === 'object' ? `Mutant ${mutant.id} (${mutant.title})` : (mutant ?? 'The source');
  const transcript = `# ${subject}, in the scenario ${name}.\n#\n${replay(setup, result.finding)}`;
  return { kind: 'found', counts, message: result.finding.message, transcript };
}

/** The source must be searched to the end, and a mutant must be found. */
export function hasPassed({ mutant }: Job, { kind }: Outcome): boolean {
  return kind === (mutant === undefined ? 'holds' : 'found');
}
