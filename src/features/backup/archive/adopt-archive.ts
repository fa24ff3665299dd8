/** The ways on for a cluster that lacks entries of its archive (Y71): giving those up, and waiting for that. */

import { setTimeout as sleep } from 'node:timers/promises';

import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { LastReason } from '../../../core/base/last-reason.ts';
import { reasonWithRemedies } from './model/remedies.ts';
import type { ClusterLocation } from '../../../core/cluster/directory/cluster-handle.ts';
import { continueArchive } from './continue-archive.ts';
import { hasArchive } from './successor-places.ts';
import { describeDivergence, type Divergence } from './write/divergence.ts';

type Options = Parameters<typeof continueArchive>[1];

/** The pause between comparisons doubles. The nodes drop a report's error from their metrics after a minute. */
const PAUSE_MS = { first: 2_000, max: 30_000 };
/** This cluster's own archiver holds the lease for a moment whenever it compares the logs again. */
const LEASE_ATTEMPTS = 3;

/**
 * Acts as the archiver until the archive is up to date, so no consent is stored that a copy could
 * inherit. Resolves to what was given up, or to undefined if the cluster lacks nothing.
 */
export async function adoptArchive(
  cluster: ClusterLocation,
  options: Options & { readonly mayGiveUp: boolean },
): Promise<Divergence | undefined> {
  const { location, mayGiveUp, onEvent } = options;
  if (!(await hasArchive(location, options)))
    throw new OmnikvError('OMNIKV_USAGE', `${location} is not an archive`);
  const done = new AbortController();
  const signal = AbortSignal.any([options.signal, done.signal]);
  for (let attempt = 1; ; attempt++) {
    const found: { divergence?: Divergence } = {};
    try {
      await continueArchive(cluster, {
        ...options,
        signal,
        onDivergence: mayGiveUp ? (divergence) => (found.divergence = divergence) : undefined,
        onEvent: (event) => (event.kind === 'current' ? done.abort() : onEvent(event)),
      });
      if (!done.signal.aborted) options.signal.throwIfAborted();
      return found.divergence;
    } catch (error) {
      if (errorIdOf(error) !== 'OMNIKV_DATA_IN_USE') throw error;
      if (found.divergence === undefined) return undefined;
      if (attempt === LEASE_ATTEMPTS) throw rivalRuns(location, found.divergence);
    }
  }
}

function rivalRuns(location: string, divergence: Divergence): OmnikvError {
  const message = `another copy of this cluster is writing to ${location}, which has ${describeDivergence(divergence)}; nothing was given up`;
  return new OmnikvError('OMNIKV_DATA_IN_USE', message, {
    suggestions: ['Stop that copy and its archiver, and repeat this command.'],
  });
}

/**
 * Like `continueArchive`, but waits while the cluster lacks archived entries. A container that exited
 * would tell the nodes nothing more, and could not run `adopt`.
 */
export async function followArchive(cluster: ClusterLocation, options: Options): Promise<void> {
  const { signal, onEvent } = options;
  const last = new LastReason();
  for (let pauseMs = PAUSE_MS.first; !signal.aborted;) {
    try {
      await continueArchive(cluster, options);
      return;
    } catch (error) {
      const id = errorIdOf(error);
      const isBeingAdopted = id === 'OMNIKV_DATA_IN_USE' && pauseMs > PAUSE_MS.first;
      if (id !== 'OMNIKV_ARCHIVE_DIFFERS' && !isBeingAdopted) throw error;
      const message = reasonWithRemedies(error);
      if (last.changesTo(message)) onEvent({ kind: 'problem', message });
    }
    await sleep(pauseMs, undefined, { signal }).catch(() => undefined);
    pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max);
  }
}
