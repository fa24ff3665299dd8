/**
 * `omnikv rescue --dry-run`: the rescue of a lost cluster, while that cluster may still serve.
 *
 * A rehearsal reads the same sources in the same way, and ignores only the signs of life. It dials no
 * node, and writes only to a temporary directory. The copy there has no port, no authority and no
 * predecessor, so even one that a killed command leaves behind can neither stop the real cluster,
 * attract its clients nor continue its archive (D47, D49).
 */

import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { advice, again, elsewhere, omnikv } from '../../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { DEFAULT_MAX_LAG_MS } from '../../../core/base/limits.ts';
import { systemError } from '../../../core/base/system-error.ts';
import { formatDuration } from '../../../core/base/text.ts';
import { keyIdOf } from '../../hosts/certificates/index.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { epochMs, nowMs } from '../../../core/base/platform/node/real-time.ts';
import { discardCluster } from '../../../core/cluster/discard-cluster.ts';
import { stopIfAborted } from '../snapshots/ended.ts';
import { checkKeptAuthority } from '../snapshots/kept-authority.ts';
import { nodeSource } from '../snapshots/node-source.ts';
import { restoreCluster } from '../snapshots/restore-cluster.ts';
import { usersOf, type StateSource } from '../snapshots/state-source.ts';
import { keyCountOf } from '../snapshots/take-backup.ts';
import type { Sources } from './options.ts';
import { planRescue } from './plan.ts';
import { refusalOf, WITH_NEW_AUTHORITY, type Situation } from './refusals.ts';
import {
  addressesIn,
  loadNewest,
  NO_MEMBERS,
  requireInputs,
  type EmptyRescueOptions,
} from './rescue-empty.ts';
import type { RescueSources } from './sources.ts';

/** `retiring` is the old authority of an open rotation. `other` includes one that cannot be matched. */
export type SavedAuthority = 'current' | 'retiring' | 'retired' | 'other' | 'new';

export interface Rehearsal {
  readonly sources: Sources;
  readonly warnings: readonly string[];
  readonly keyCount: number;
  /** The age of the source's end when it was read. Undefined if the source does not tell. */
  readonly lagMs: number | undefined;
  readonly durationMs: number;
  /** The addresses of the members, at which the clients look for a rescued cluster. */
  readonly addresses: readonly string[];
  readonly authority: SavedAuthority;
}

/** `layout` is used only in advice. `failureOf` checks the result; any other obstacle throws. */
export async function rehearseRescue(
  layout: ClusterLayout,
  options: EmptyRescueOptions,
): Promise<Rehearsal> {
  const startedMs = nowMs();
  requireInputs(layout, options, { needsAddress: false });
  const directory = temporaryDirectory();
  try {
    const restored = await restoreTrial(directory, layout, options);
    options.operator.onStep('loading the restored data');
    const loaded = await nodeSource(join(directory, 'data'));
    stopIfAborted(options.signal, 'rescue');
    const keyCount = countKeys(loaded);
    if (keyCount !== restored.keyCount) {
      const message = `the restored node has ${keyCount} keys, but its source has ${restored.keyCount}`;
      throw new OmnikvError('OMNIKV_CORRUPT_DATA', message);
    }
    return { ...restored, durationMs: nowMs() - startedMs };
  } finally {
    await discardCluster(directory, options.features);
  }
}

/** Returns an error if the data could be restored, but the rescue would still fail or lose writes. */
export function failureOf(
  rehearsal: Rehearsal,
  maxLagMs = DEFAULT_MAX_LAG_MS,
): OmnikvError | undefined {
  return unfitAuthority(rehearsal) ?? staleArchive(rehearsal, maxLagMs);
}

function staleArchive(
  { sources, lagMs = 0 }: Rehearsal,
  maxLagMs: number,
): OmnikvError | undefined {
  if (!sources.hasArchive || lagMs <= maxLagMs) return undefined;
  const message = `by this machine's clock, the archive ends ${formatDuration(lagMs)} ago, and a rescue would lose all later writes`;
  const hours = Math.ceil(lagMs / 3_600_000) + 1;
  return new OmnikvError('OMNIKV_NOT_ARCHIVED', message, {
    suggestions: [
      advice`If the cluster runs, check its archiver on a node's host: ${elsewhere(omnikv`status`)}`,
      advice`If the cluster has stopped, or the archive is a copy or has a long interval: ${again({ 'max-lag': `${hours}h` })}`,
    ],
  });
}

/** The error for a saved authority with which the rescue would fail, or would lock out the clients. */
function unfitAuthority({ authority }: Rehearsal): OmnikvError | undefined {
  if (authority !== 'retired' && authority !== 'other') return undefined;
  const message =
    authority === 'retired'
      ? 'a rotation has retired the authority of the saved tls/, so a rescue would refuse it'
      : "the saved tls/ is not known to be the cluster's, so a rescue with it may lock out all clients";
  return new OmnikvError('OMNIKV_NO_CREDENTIALS', message, {
    suggestions: [
      advice`Save a running node's tls/ again, and rehearse with that copy: ${again()}`,
      ...(authority === 'other'
        ? [
            'If the source is older than the last rotation, rehearse with a newer one.',
            advice`If the running nodes have this tls/, a restore of old data has kept it without a record. Rotate it on a node's host, and save the new one: ${elsewhere(omnikv`authority replace --save DIR`)}`,
          ]
        : []),
      WITH_NEW_AUTHORITY,
    ],
  });
}

function temporaryDirectory(): string {
  try {
    return mkdtempSync(join(tmpdir(), 'omnikv-rehearsal-'));
  } catch (error) {
    throw systemError(error, `no directory can be created in ${tmpdir()}, which TMPDIR selects`);
  }
}

/** The source takes as much memory as a node, and is unreachable once this has returned. */
async function restoreTrial(directory: string, layout: ClusterLayout, options: EmptyRescueOptions) {
  let listedAtMs = 0;
  const { source, sources, warnings } = await loadNewest(layout, options, (...parameters) => {
    listedAtMs = epochMs();
    return requireNoSuccessor(...parameters);
  });
  try {
    options.operator.onStep(`restoring into ${directory}`);
    const trial = { directory, nodeCount: 1, mode: 'new', signal: options.signal } as const;
    await restoreCluster({ ...trial, features: options.features, source, users: usersOf(source) });
    const endMs = sources.ends.find(({ path }) => path === sources.path)?.timeMs;
    return {
      sources,
      warnings,
      keyCount: countKeys(source),
      lagMs: endMs === undefined ? undefined : Math.max(0, listedAtMs - endMs),
      addresses: addressesIn(source),
      authority: compareAuthority(source, options),
    };
  } finally {
    source.close();
  }
}

/** Decides as the rescue would once the archives have been quiet for long enough. */
async function requireNoSuccessor(sources: RescueSources, situation: Situation): Promise<void> {
  const archives = (await sources.poll()).map((facts) => ({ ...facts, hasGrown: false }));
  const plan = planRescue({ ...NO_MEMBERS, archives }, 0);
  if (plan.kind !== 'restore') throw refusalOf(plan, situation);
}

function compareAuthority(source: StateSource, { authority }: EmptyRescueOptions): SavedAuthority {
  if (authority === undefined) return 'new';
  try {
    if (checkKeptAuthority({ source, authority }).match !== 'same') return 'other';
  } catch (error) {
    if (errorIdOf(error) === 'OMNIKV_NO_CREDENTIALS') return 'retired';
    throw error;
  }
  const [head] = source.parts();
  const phase = head?.kind === 'head' ? head.access?.authority?.phase : undefined;
  const isOld = phase?.next !== undefined && phase.current.id === keyIdOf(authority.certificate);
  return isOld ? 'retiring' : 'current';
}

function countKeys(source: StateSource): number {
  let count = 0;
  for (const part of source.parts()) count += keyCountOf(part);
  return count;
}
