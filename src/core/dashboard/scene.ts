/**
 * What the dashboard's server and its page say to each other. Types only: the page is compiled for a
 * browser, and takes nothing else from here.
 *
 * `GET /api/test` has no type: it gives a file for vitest that does the deeds again, to be saved.
 */

import type { ClusterEvent } from '../admin/events/cluster-events.js';
import type { ClusterOverview } from '../admin/status/cluster-overview.js';

/** One look at the cluster, in words and numbers. `status`, `top` and the page show nothing else. */
export interface Scene {
  /** 1, 2, … within one run of the command. */
  readonly seq: number;
  /** Unix time in milliseconds. */
  readonly atMs: number;
  readonly picture: ClusterOverview;
  /** Whether writes go on: `changing` while a node takes over. */
  readonly health: 'serving' | 'changing' | 'unavailable' | 'stopped';
  /** What is going on, in one sentence. */
  readonly sentence: string;
  /** What happened since the scene before. */
  readonly events: readonly SceneEvent[];
  readonly writesPerSecond: number;
  /** The writers that run. */
  readonly writers: readonly WriterPicture[];
}

export interface SceneEvent {
  readonly kind: ClusterEvent['kind'];
  readonly text: string;
}

export type WriterOutcome = 'done' | 'refused' | 'unknown';

export interface WriterPicture {
  /** The node that it asks, and no other. */
  readonly node: number;
  /** Its last answers, the newest last; 30 at most. */
  readonly outcomes: readonly WriterOutcome[];
}

/** Something that was done from a page: the command that does it, and how it ended. */
export interface Deed {
  /** 1, 2, … within one run of the command. */
  readonly id: number;
  readonly atMs: number;
  /** As one types it after `omnikv`: `['cut', '1-3']`. */
  readonly words: readonly string[];
  /** The whole line, quoted for a shell: `omnikv cut '2>1'`. */
  readonly command: string;
  readonly state: 'running' | 'done' | 'failed';
  /** What the command answered, in one line; of an error its message and the next step. */
  readonly answer: string | undefined;
}

/** `GET /api/run`: all that a page needs to make its key (guard.ts). */
export interface RunAnswer {
  readonly run: string;
}

/**
 * `GET /api/scenes?run=R&after=N`: everything newer than scene N, as soon as there is any; all that is kept where R is
 * over.
 */
export interface ScenesAnswer {
  /** Names this run of the command: with another one the numbers begin anew. */
  readonly run: string;
  /** The cluster's directory, as a person would write it: `~/islands`. */
  readonly directory: string;
  /** The cluster is there to be broken: the page leads through a tour. */
  readonly isDemo: boolean;
  readonly scenes: readonly Scene[];
  /** The last 50, oldest first. */
  readonly deeds: readonly Deed[];
}

/** `POST /api/deeds`: the words of a command. Answers with the `Deed` when it ended. */
export interface DeedRequest {
  readonly words: readonly string[];
}

/** `POST /api/writers`: writers at exactly these nodes; none with an empty list. */
export interface WritersRequest {
  readonly nodes: readonly number[];
}

/** `POST /api/token` with the code that the opened browser got: works once. */
export interface CodeRequest {
  readonly code: string;
}

export interface TokenAnswer {
  readonly token: string;
}

/** Any answer with a status of 400 and above, in the words of the command line. */
export interface ErrorAnswer {
  readonly error: { readonly id: string; readonly message: string; readonly hint?: string };
}
