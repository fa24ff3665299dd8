/** Renders the state of an upgrade. */

import { advice, omnikv, UPGRADE_NODES, type Advice } from '../../core/base/advice/index.ts';
import { LOWEST_SERVED_LEVEL } from '../../core/store/kv/model/format-constants.ts';
import { firstReleaseOf, obstacleToFinish, type UpgradeOverview } from '../../core/admin/index.ts';
import { renderTable, type JsonObject } from '../terminal/output.ts';

export function upgradeLines(upgrade: UpgradeOverview): string[] {
  const { nodes, gateways, archiver, level, highestLevel } = upgrade;
  // The nodes report only whether the archiver supports the highest level.
  const archiverRelease = archiver === 'current' ? `supports level ${highestLevel}` : archiver;
  const table = renderTable([
    ['PROCESS', 'RELEASE'],
    ...nodes.map(({ pid, version = 'unknown' }) => [`node ${pid}`, version]),
    ...gateways.map(({ name, version = 'unknown' }) => [`gateway of ${name}`, version]),
    ...(archiver === 'none' ? [] : [['archiver', archiverRelease]]),
  ]);
  if (level === undefined) return table;
  const support =
    level < highestLevel
      ? `this release supports level ${highestLevel}`
      : 'this release has no higher one';
  const oldest = firstReleaseOf(level);
  return [
    ...table,
    '',
    `The cluster is at feature level ${level}, and ${support}.`,
    upgrade.canRollBack === true
      ? `A rollback is possible, to release ${oldest} or a later one.`
      : `A rollback to a release before ${oldest ?? 'this one'} is not possible.`,
  ];
}

/** Returns what the operator does next, or undefined if nothing is left to do. */
export function nextUpgradeStep(upgrade: UpgradeOverview): Advice | undefined {
  if (upgrade.level === undefined) return undefined;
  // The first upgraded leader raises an old level by itself.
  if (Math.max(upgrade.level, LOWEST_SERVED_LEVEL) >= upgrade.highestLevel) {
    const older = upgrade.nodes.filter(({ isOlder }) => isOlder === true).map(({ pid }) => pid);
    if (older.length === 0) return undefined;
    return advice`node ${older.join(', ')} runs an older omnikv; install this version there, and run: ${UPGRADE_NODES}`;
  }
  return (
    obstacleToFinish(upgrade)?.message ??
    advice`when you no longer want to roll back, run: ${omnikv`upgrade finish`}`
  );
}

/** Every field is always present. What is not known is null. */
export function upgradeToJson(upgrade: UpgradeOverview): JsonObject {
  const { level, highestLevel, archiver } = upgrade;
  const isOpen = level === undefined ? null : level < highestLevel;
  return {
    level: level ?? null,
    highestLevel,
    canRollBack: upgrade.canRollBack ?? null,
    oldestRelease: (level === undefined ? undefined : firstReleaseOf(level)) ?? null,
    canFinish: isOpen && obstacleToFinish(upgrade) === undefined,
    nodes: upgrade.nodes.map(({ pid, version, isOlder }) => {
      return { pid, version: version ?? null, isOlder: isOlder ?? null };
    }),
    gateways: upgrade.gateways.map(({ name, version }) => ({ name, version: version ?? null })),
    archiver,
  };
}
