/**
 * The JSON that the dashboard server and its page exchange. This file contains only types, because
 * the page is compiled for a browser and must not import server code.
 *
 * `GET /api/test` has no type here: it returns a Vitest file that replays the actions.
 */

import type { ClusterEvent } from '../../features/monitor/events/cluster-events.ts';
import type { StatusUpdate } from '../../features/monitor/events/status-updates.ts';

/** The result of one poll of the cluster, as the page receives it. */
export interface DashboardUpdate extends Omit<StatusUpdate, 'events'> {
  readonly events: readonly UpdateEvent[];
  /**
   * The running writers. A writer is a test load that keeps incrementing a key through one node.
   */
  readonly writers: readonly WriterStatus[];
}

export interface UpdateEvent {
  readonly kind: ClusterEvent['kind'];
  readonly text: string;
}

export type WriterOutcome = 'done' | 'refused' | 'unknown';

export interface WriterStatus {
  /** The only node to which this writer sends its writes. */
  readonly node: number;
  /** The last 30 outcomes, oldest first. */
  readonly outcomes: readonly WriterOutcome[];
}

/** A command that a page requested, and its result. */
export interface ActionRecord {
  /** Counts from 1 in each run of the dashboard. */
  readonly id: number;
  readonly atMs: number;
  /** The arguments after `omnikv`, such as `['cut', '1-3']`. */
  readonly words: readonly string[];
  /** The command line, quoted for a shell: `omnikv cut '2>1'`. */
  readonly command: string;
  readonly state: 'running' | 'done' | 'failed';
  /**
   * The value that `get` found, or another command's output on one line. After a failure, the message
   * and the first suggestion.
   */
  readonly answer: string | undefined;
}

/** `GET /api/run`: the run id from which a page derives its access key (see guard.ts). */
export interface RunResponse {
  readonly run: string;
}

/**
 * `GET /api/scenes?run=R&after=N` waits for an update newer than N, and returns all such updates. If R
 * is not the current run, it returns the whole history.
 */
export interface UpdatesResponse {
  /** Identifies this run of the dashboard. Update numbers restart in every run. */
  readonly run: string;
  /**
   * The cluster's directory, with the home directory abbreviated as `~`. If the cluster has no node
   * on this host, its seed addresses.
   */
  readonly directory: string;
  /** True under `omnikv demo`, where the page shows a guided tour. */
  readonly isDemo: boolean;
  /** True with `--read-only`, where the server rejects all actions and writers. */
  readonly isReadOnly: boolean;
  /** The updates, oldest first. */
  readonly scenes: readonly DashboardUpdate[];
  /** The last 50 actions, oldest first. */
  readonly deeds: readonly ActionRecord[];
}

/** `POST /api/deeds` runs a command, and responds with its `ActionRecord` when it has exited. */
export interface ActionRequest {
  readonly words: readonly string[];
}

/** `POST /api/writers` runs writers at exactly these nodes. An empty list stops all writers. */
export interface WritersRequest {
  readonly nodes: readonly number[];
}

/** `POST /api/token` exchanges the single-use code in a browser's URL for the token. */
export interface CodeRequest {
  readonly code: string;
}

export interface TokenResponse {
  readonly token: string;
}

/** The body of an error response from the guard or the routes. The ids are those of the CLI. */
export interface ErrorResponse {
  readonly error: { readonly id: string; readonly message: string; readonly hint?: string };
}
