/** Renders the state of an upgrade. */

import { advice, omnikv, type Advice } from '../../core/base/advice/index.js';
import {
  firstReleaseOf,
  obstacleToFinish,
  type UpgradeOverview,
} from '../../core/management/admin/index.js';
import { renderTable, type JsonObject } from '../terminal/output.js';

const ARCHIVER = { current: 'this release', older: 'older', unknown: 'unknown' } as const;

export function upgradeLines(upgrade: UpgradeOverview): string[] {
  const { nodes, gateways, archiver, level, highestLevel } = upgrade;
  const table = renderTable([
    ['PROCESS', 'RELEASE'],
    ...nodes.map(({ pid, version = 'unknown' }) => [`node ${pid}`, version]),
    ...gateways.map(({ name, version = 'unknown' }) => [`gateway of ${name}`, version]),
    ...(archiver === 'none' ? [] : [['archiver', ARCHIVER[archiver]]]),
  ]);
  if (level === undefined) return table;
  if (level >= highestLevel) {
    const state = `The cluster is at feature level ${level}, so the upgrade is finished.`;
    return [...table, '', `${state} No release before ${firstReleaseOf(level)} can read its data.`];
  }
  return [
    ...table,
    '',
    `The cluster is at feature level ${level}, and this release supports level ${highestLevel}.`,
    `A rollback is possible, to release ${firstReleaseOf(level)} or a later one.`,
  ];
}

/** Returns what the operator does next, or undefined if nothing is left to do. */
export function nextUpgradeStep(upgrade: UpgradeOverview): Advice | undefined {
  if (upgrade.level === undefined || upgrade.level >= upgrade.highestLevel) return undefined;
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
    canRollBack: isOpen,
    oldestRelease: (level === undefined ? undefined : firstReleaseOf(level)) ?? null,
    canFinish: isOpen && obstacleToFinish(upgrade) === undefined,
    nodes: upgrade.nodes.map(({ pid, version, isOlder }) => {
      return { pid, version: version ?? null, isOlder: isOlder ?? null };
    }),
    gateways: upgrade.gateways.map(({ name, version }) => ({ name, version: version ?? null })),
    archiver,
  };
}
