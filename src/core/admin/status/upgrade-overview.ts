/** How far an upgrade has come, and whether it can be finished or rolled back. This module is pure. */

import { advice, omnikv, UPGRADE_NODES, type Advice } from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import { OLDEST_SUPPORTED_RELEASE } from '../../base/releases.ts';
import {
  HIGHEST_LEVEL,
  LEVEL_9,
  LOWEST_SERVED_LEVEL,
} from '../../store/kv/model/format-constants.ts';
import { archiveOf, knownGatewaysOf } from './companion-reports.ts';
import type { ClusterStatus } from './cluster-status.ts';
import { storeOf } from './store-usage.ts';

/** The oldest supported release that reads the data of each served feature level. */
const OLDEST_RELEASES: Readonly<Partial<Record<number, string>>> = {
  [LOWEST_SERVED_LEVEL]: OLDEST_SUPPORTED_RELEASE,
  [LEVEL_9]: OLDEST_SUPPORTED_RELEASE,
};

export interface UpgradeOverview {
  /** Undefined unless a leader serves, because only then is no higher level on its way. */
  readonly level: number | undefined;
  readonly highestLevel: number;
  /** Whether a supported release before this one reads the data. Not every release adds a level. */
  readonly canRollBack: boolean | undefined;
  readonly nodes: readonly NodeRelease[];
  readonly gateways: readonly { readonly name: string; readonly version: string | undefined }[];
  /** `current` means that the archiver supports the highest level, and `unknown` that no node has its report. */
  readonly archiver: 'none' | 'current' | 'older' | 'unknown';
}

interface NodeRelease {
  readonly pid: number;
  /** This and the next two fields are undefined if the node did not answer. */
  readonly version: string | undefined;
  readonly isOlder: boolean | undefined;
  readonly lacksLevel: boolean | undefined;
}

/** The oldest release to which a cluster can roll back. Undefined for a level of a later release. */
export function firstReleaseOf(level: number): string | undefined {
  return OLDEST_RELEASES[Math.max(level, LOWEST_SERVED_LEVEL)];
}

/** `release` is the version of this program. */
export function upgradeOf(status: ClusterStatus, release: string): UpgradeOverview {
  const nodes = status.nodes.filter(({ standing }) => standing !== 'removed');
  const leader = nodes.find(({ pid }) => pid === status.leader)?.status;
  const isKnown = leader !== undefined && !leader.isLoading;
  const level = isKnown ? storeOf(status)?.level : undefined;
  const isEarlier = (version = release) =>
    version.localeCompare(release, 'en', { numeric: true }) < 0;
  return {
    level,
    highestLevel: HIGHEST_LEVEL,
    canRollBack: level === undefined ? undefined : isEarlier(firstReleaseOf(level)),
    nodes: nodes.map(({ pid, status: node }) => {
      const lacksLevel = node && node.highestLevel < HIGHEST_LEVEL;
      const isOlder = node && (lacksLevel === true || isEarlier(node.version));
      return { pid, version: node?.version, isOlder, lacksLevel };
    }),
    gateways: knownGatewaysOf(nodes).map(({ name, status: { report } }) => ({
      name,
      version: report?.version,
    })),
    archiver: archiverOf(status),
  };
}

function archiverOf(status: ClusterStatus): UpgradeOverview['archiver'] {
  const archive = archiveOf(status);
  if (archive === undefined || archive.isInherited) return 'none';
  if (archive.reportAgeMs === null || archive.isArchiverOlder === undefined) return 'unknown';
  return archive.isArchiverOlder ? 'older' : 'current';
}

/**
 * Returns why the upgrade must not be finished yet. A node that does not answer may have been rolled
 * back since the leader last saw it, and an older archiver could add no snapshot at the new level.
 */
export function obstacleToFinish({ nodes, archiver }: UpgradeOverview): OmnikvError | undefined {
  const pidsOf = (lacksLevel: boolean | undefined) =>
    nodes.filter((node) => node.lacksLevel === lacksLevel).map(({ pid }) => pid);
  const [older, silent] = [pidsOf(true), pidsOf(undefined)];
  if (older.length > 0) {
    return pending(`node ${older.join(', ')} runs an older omnikv`, [
      advice`Install this version there, and run: ${UPGRADE_NODES}`,
    ]);
  }
  if (silent.length > 0) {
    return pending(`node ${silent.join(', ')} does not answer, so its release is unknown`, [
      omnikv`status`,
      advice`If it is gone for good, run: ${omnikv`member remove ${silent.join(',')}`}`,
    ]);
  }
  if (archiver === 'none' || archiver === 'current') return undefined;
  const problem =
    archiver === 'older' ? 'runs an older omnikv' : 'has not reported, so its release is unknown';
  return pending(`the archiver ${problem}`, [
    'Stop it, and start it with this version.',
    advice`If the archive was given up, run: ${omnikv`backup --no-archive`}`,
  ]);
}

function pending(reason: string, suggestions: readonly Advice[]): OmnikvError {
  const message = `the upgrade cannot be finished yet: ${reason}`;
  return new OmnikvError('OMNIKV_UPGRADE_PENDING', message, { suggestions });
}
