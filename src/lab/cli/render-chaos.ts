/** Renders the actions and the final report of `chaos`. */

import type { ChaosAction, ChaosReport } from '../faults/chaos.ts';
import { formatDuration } from '../../core/base/text.ts';
import { describeCatchUp } from '../../cli/views/render-report.ts';
import { counted } from '../../cli/terminal/counted.ts';
import type { JsonObject } from '../../cli/terminal/output.ts';

export function describeAction(action: ChaosAction): string {
  return `${(action.atMs / 1_000).toFixed(3).padStart(9)} s  ${describeStep(action)}`;
}

function describeStep(action: ChaosAction): string {
  const { pid } = action;
  switch (action.kind) {
    case 'crash':
    case 'pause':
    case 'disk': {
      const who = action.isLeader ? `node ${pid}, the leader,` : `node ${pid}`;
      const { disk } = action;
      const verb = disk === undefined ? action.kind : `${disk.kind} the disk of`;
      const by = disk?.kind === 'delay' ? ` by ${formatDuration(disk.delayMs)}` : '';
      return `${verb} ${who}${by} for ${formatDuration(action.holdMs)}`;
    }
    case 'heal':
      return `heal the disk of node ${pid}`;
    case 'resume':
      return `resume node ${pid}`;
    case 'recover': {
      return `recover node ${pid}: ${describeCatchUp(action)}, in ${formatDuration(action.tookMs)}`;
    }
    case 'problem':
      return `PROBLEM: ${action.message}`;
  }
}

export function actionToJson({ kind, ...rest }: ChaosAction): JsonObject {
  return { action: kind, ...rest };
}

export function describeChaos(report: ChaosReport): string {
  const { crashCount, pauseCount, diskCount, leaderCount, runningCount, nodeCount, leader } =
    report;
  const faults = counted(crashCount + pauseCount + diskCount, 'fault');
  const disks = diskCount === 0 ? '' : `${diskCount} disk, `;
  const kinds = `${crashCount} crash, ${pauseCount} pause, ${disks}${leaderCount} of them on the leader`;
  const after = leader === undefined ? 'no leader' : `node ${leader} leads`;
  const took = formatDuration(report.elapsedMs);
  return `${faults} in ${took} (${kinds}); ${after}, ${runningCount} of ${nodeCount} nodes running`;
}

export function chaosToJson(report: ChaosReport): JsonObject {
  const { problem, leader, ...rest } = report;
  return { ...rest, leader: leader ?? null, problem: problem?.message ?? null };
}
