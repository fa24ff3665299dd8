/**
 * Renders the results of start, restart, recover, stop, crash, pause and resume as text and as
 * JSON.
 */

import type { OmnikvError } from '../../core/base/errors.ts';
import { AnsweredError } from '../terminal/answered-error.ts';
import { advice, omnikv, recoverNodes, renderAdvice } from '../../core/base/advice/index.ts';
import type {
  LocalCluster,
  PauseReport,
  RecoverReport,
  ResumeReport,
  StartReport,
  StopReport,
} from '../../core/cluster/index.ts';
import { counted } from '../terminal/counted.ts';
import { nodeList } from '../../core/admin/diagnosis/describe-diagnosis.ts';
import type { JsonObject, Output } from '../terminal/output.ts';

/**
 * Nodes that needed no action are reported in notes, and the exit status is still 0. `more` prints
 * further lines, and returns further fields of the JSON result.
 */
export function renderStart(
  output: Output,
  report: StartReport,
  more: () => JsonObject = () => ({}),
  failure?: OmnikvError,
): void {
  for (const node of report.nodes) {
    if (node.outcome === 'started') {
      output.line(`node ${node.pid} started (process ${node.osPid})`);
    } else noteUntouched(output, node);
  }
  renderCluster(output, report);
  conclude(output, { ...reportToJson(report), ...more() }, failure);
}

function conclude(output: Output, answer: JsonObject, failure: OmnikvError | undefined): void {
  if (failure !== undefined) throw new AnsweredError(failure, answer);
  output.success(answer);
}

export function renderRecover(
  output: Output,
  report: RecoverReport,
  more: () => JsonObject = () => ({}),
  failure?: OmnikvError,
): void {
  for (const node of report.nodes) {
    if (node.outcome !== 'recovered') {
      noteUntouched(output, node);
      continue;
    }
    if (node.tornBytes > 0) {
      output.note(
        `node ${node.pid} cut a torn write of ${node.tornBytes} bytes from its log and kept a copy`,
      );
    }
    if (report.note === undefined) {
      output.line(`node ${node.pid} recovered: ${describeCatchUp(node)}`);
    }
  }
  renderCluster(output, report);
  conclude(output, { ...reportToJson(report), ...more() }, failure);
}

/** Returns a text such as "842 entries from its disk, 13 from the others". */
export function describeCatchUp(node: {
  readonly fromIdx: number;
  readonly toIdx: number;
}): string {
  const { fromIdx, toIdx } = node;
  return `${counted(fromIdx, 'entry', 'entries')} from its disk, ${Math.max(0, toIdx - fromIdx)} from the others`;
}

/** A command starts only the nodes of its own host, and has not asked the others. */
export function noteNoneDown(output: Output, { network }: LocalCluster): void {
  output.note(
    network.remotePids.length === 0
      ? 'no node is down, so none was started'
      : 'no node of this host is down; to start a node of another host, run this command there',
  );
}

/** Mentions paused nodes, which `recover` skips although the user may have meant them too. */
export function notePaused(output: Output, pids: readonly number[]): void {
  if (pids.length === 0) return;
  const are = pids.length === 1 ? 'is' : 'are';
  output.note(advice`${nodeList(pids)} ${are} paused, not down; next: ${omnikv`resume`}`);
}

interface UntouchedNode {
  readonly pid: number;
  readonly osPid: number;
  readonly outcome: string;
}

function noteUntouched(output: Output, { pid, osPid, outcome }: UntouchedNode): void {
  if (outcome === 'paused') {
    output.note(advice`node ${pid} is paused (process ${osPid}); next: ${omnikv`resume ${pid}`}`);
  } else output.note(`node ${pid} is already running (process ${osPid})`);
}

function renderCluster(output: Output, report: StartReport | RecoverReport): void {
  if (report.note !== undefined) output.line(report.note);
  else if (report.leader !== undefined) {
    const running = `${report.runningCount} of ${report.nodeCount} nodes running`;
    output.line(`node ${report.leader} leads; ${running}`);
  }
}

function reportToJson(report: StartReport | RecoverReport): JsonObject {
  return {
    ...report,
    leader: report.leader ?? null,
    note: report.note === undefined ? null : renderAdvice(report.note),
  };
}

export function renderStop(output: Output, report: StopReport, more: JsonObject = {}): void {
  for (const node of report.nodes) {
    if (node.outcome === 'alreadyDown') output.note(`node ${node.pid} was already down`);
    else output.line(`node ${node.pid} ${node.outcome}`);
  }
  output.success({ nodes: report.nodes, ...more });
}

export function renderPause(output: Output, report: PauseReport): void {
  for (const { pid, osPid, outcome } of report.nodes) {
    if (outcome === 'paused') output.line(`node ${pid} paused (process ${osPid})`);
    else output.note(`node ${pid} was already paused (process ${osPid})`);
  }
}

export function renderResume(output: Output, report: ResumeReport): void {
  if (report.nodes.length === 0) output.note('no node is paused');
  for (const { pid, outcome } of report.nodes) {
    if (outcome === 'resumed') output.line(`node ${pid} resumed`);
    else if (outcome === 'notPaused') output.note(`node ${pid} was not paused`);
    else output.note(advice`node ${pid} is down; next: ${recoverNodes(pid)}`);
  }
}
