/**
 * Tells a node's metrics about the archiver of its directory. An archiver that is down, or cannot open
 * its store, reports to no node, and the writer on another host may hide that it is missing.
 */

import { existsSync, readFileSync } from 'node:fs';
import * as z from 'zod/mini';

import {
  ARCHIVER_STATES,
  type ArchiverState,
  type Companion,
} from '../../../core/base/companion.ts';
import { parseJson } from '../../../core/base/json.ts';
import { withRemedies } from '../archive/model/remedies.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { FAILURE_FILE, PROCESS } from '../../../core/config/run-file.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import type { ProcessIdentity } from '../../../core/base/platform/ports/processes.ts';
import type { Exposition } from '../../../core/node/server/exposition.ts';
import { isAlive } from '../../redis/node/gateway-watch.ts';

const RECORD = z.extend(PROCESS, {
  place: z.string(),
  state: z.catch(z.enum(ARCHIVER_STATES), 'starting'),
  failure: z.catch(z.optional(FAILURE_FILE), undefined),
});

export class ArchiverWatch {
  readonly #layout: ClusterLayout;
  readonly #companion: Companion | undefined;
  /** The process that the last inspection found to be gone or suspended. */
  #inactive: ProcessIdentity | undefined;

  constructor(layout: ClusterLayout, companion: Companion | undefined) {
    this.#layout = layout;
    this.#companion = companion;
  }

  writeMetrics(out: Exposition): void {
    const current = this.#state();
    const states = current === undefined ? [] : [...ARCHIVER_STATES, 'down'];
    out.gauge(
      'omnikv_archiver_state',
      "The state of the archiver that is configured in this node's directory.",
      states.map((state) => [{ state }, state === current]),
    );
    const failure = current === 'failing' ? this.#read()?.failure : undefined;
    out.gauge(
      'omnikv_archiver_error',
      "Why the archiver of this node's directory cannot work, and the remedies.",
      failure ? [[{ message: withRemedies(failure.message, failure.suggestions) }, 1]] : [],
    );
  }

  /** Undefined if the directory has no backup. */
  #state(): ArchiverState | 'down' | undefined {
    if (this.#companion?.lacksSettings === true) return 'failing';
    if (!existsSync(this.#layout.backupConfigFile)) return undefined;
    const record = this.#read();
    if (record === undefined || !this.#isActive(record)) return 'down';
    return record.failure === undefined ? record.state : 'failing';
  }

  #read(): z.infer<typeof RECORD> | undefined {
    try {
      const record = RECORD.parse(parseJson(readFileSync(this.#layout.backupRunFile)));
      return this.#layout.isOwnRecord(record.place) ? record : undefined;
    } catch {
      return undefined;
    }
  }

  /** A scrape cannot wait for an inspection, so a reused pid or a suspension shows in the next one. */
  #isActive(identity: ProcessIdentity): boolean {
    machine.processes.inspect(identity).then(
      (found) => (this.#inactive = found === undefined || found.isStopped ? identity : undefined),
      () => undefined,
    );
    const { osPid, startTime } = identity;
    const isInactive = this.#inactive?.osPid === osPid && this.#inactive.startTime === startTime;
    return !isInactive && isAlive(osPid);
  }
}
