/**
 * An entry of the bug bank is one real incident, expressed as a small wrong change to our source.
 *
 * The product has no switch for it: `loader.ts` applies the change when a module is loaded
 * under `?mutant=ID`. A change must match exactly one place, so that it cannot silently miss.
 */

import type { Feature } from '../../src/lab/simulator/index.ts';
import type { ScenarioName } from '../explore/scenarios.ts';

export interface Edit {
  /** The path from the root of the repository. */
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

/** Loads a module with or without the mutant. Modules that the change cannot reach are shared. */
export type Load = <Module>(path: string) => Promise<Module>;

export interface Mutant {
  /** The number of the incident. */
  readonly id: number;
  readonly title: string;
  /** Where the incident happened, or the rule that it breaks. */
  readonly takenFrom: string;
  readonly edits: readonly Edit[];
  /** Passes on the unchanged source, and throws if the bug is present. */
  readonly kill: (load: Load) => void | Promise<void>;
  /** The features that a run of the simulator needs to expose the mutant. Default: none. */
  readonly features?: readonly Feature[];
  /** The reason, if no seed of the simulator can detect the mutant. */
  readonly unseenBySimulator?: string;
  /** The scenarios of the exhaustive search that expose this mutant of the protocol. */
  readonly scenarios?: readonly ScenarioName[];
  /** The reason, if a mutant of the protocol has neither a seed nor a scenario. */
  readonly unseenBySearch?: string;
}

/** An incident that this version cannot have. */
export interface NotApplicable {
  readonly id: number;
  readonly title: string;
  readonly reason: string;
}
