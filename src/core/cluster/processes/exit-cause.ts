/**
 * Derives the cause of a node's death, and a remedy, from the traces that it left. This module is
 * pure.
 *
 * A node reports its own errors in a failure file, `run/nodeN.failure.json`. This module handles
 * the deaths that the node cannot report.
 */

import {
  advice,
  forNode,
  RAISE_HEAP,
  recoverNodes,
  showLogs,
  startNodes,
  type Advice,
} from '../../base/advice/index.ts';
import type { NodeFailure } from '../../admin/nodes/managed-cluster.ts';
import { adviceFor, isErrorId } from '../../base/errors.ts';
import { adviceForErrno } from '../../base/system-error.ts';
import { printable } from '../../base/text.ts';

export interface ExitTraces {
  readonly pid: number;
  /** For example "exit status 65" or "SIGKILL". Only the command that spawned the node knows it. */
  readonly how: string | undefined;
  /** The last lines that this process wrote to the node's log and to its standard error. */
  readonly lines: readonly string[];
  readonly hasRebooted: boolean;
  /** Whether the OOM killer has killed any process since the node started; undefined if unknown. */
  readonly hasOomKills: boolean | undefined;
}

/** What a node prints when it cannot write a failure file, for example on a full disk. */
const OWN_ERROR = /^(OMNIKV_[A-Z_]+): (.+)$/;
const ERRNO = /\bE[A-Z]+\b/;
const HEAP_LIMIT = /JavaScript heap out of memory|Fatal JavaScript out of memory/;
const NO_MEMORY = /Fatal process (?:out of memory|OOM)|process out of memory|std::bad_alloc/;
const BAD_OPTIONS = /NODE_OPTIONS|bad option|illegal value for flag|internal\/preload/;
const ERROR_LINE = /^(?:\w*Error\b|FATAL ERROR|# Fatal|Assertion failed)/;
const MAX_QUOTED = 300;

/** Undefined if the node stopped in an orderly way. */
export function exitCauseOf(traces: ExitTraces): NodeFailure | undefined {
  const { pid, how, lines } = traces;
  if (how === 'exit status 0' || lines.some((line) => line.includes('"event":"stopped"'))) {
    return undefined;
  }
  const printed = lines.filter((line) => !line.startsWith('{"') && line.trim() !== '');
  const find = (pattern: RegExp) => printed.findLast((line) => pattern.test(line));
  const [, code = '', message = ''] = OWN_ERROR.exec(find(OWN_ERROR) ?? '') ?? [];
  if (isErrorId(code)) {
    const remedy =
      code === 'OMNIKV_IO' ? adviceForErrno(ERRNO.exec(message)?.[0] ?? '') : undefined;
    return { code, message, suggestions: [forNode(remedy ?? adviceFor(code), pid)] };
  }
  if (find(HEAP_LIMIT) !== undefined) {
    return exited('it reached its JavaScript heap limit', [
      advice`Give the nodes a larger heap with ${RAISE_HEAP}, then run ${startNodes()}.`,
    ]);
  }
  if (find(NO_MEMORY) !== undefined) {
    return exited('the system had no memory left for it', memoryAdvice(pid));
  }
  const badOption = find(BAD_OPTIONS);
  if (badOption !== undefined) {
    return exited(`Node.js rejected OMNIKV_NODE_OPTIONS: ${quote(find(ERROR_LINE) ?? badOption)}`, [
      advice`Correct or unset OMNIKV_NODE_OPTIONS, then run ${startNodes()}.`,
    ]);
  }
  // Warnings are printed, too, so only a known exit status makes an arbitrary last line the cause.
  const hasExitStatus = how?.startsWith('exit status') === true;
  const lastError = find(ERROR_LINE) ?? (hasExitStatus ? printed.at(-1) : undefined);
  if (lastError === undefined && !hasExitStatus) return silentDeath(traces);
  const crashed = how === undefined ? 'it crashed' : `it crashed (${how})`;
  return exited(lastError === undefined ? crashed : `${crashed}: ${quote(lastError)}`, [
    showLogs(pid),
  ]);
}

function silentDeath({ pid, how, hasRebooted, hasOomKills }: ExitTraces): NodeFailure {
  const recover = recoverNodes(pid);
  if (hasRebooted) return exited('the machine was restarted', [recover]);
  if (how !== undefined && how !== 'SIGKILL') {
    return exited(`it was killed by ${how}`, [recover, showLogs(pid)]);
  }
  const killed = `it was killed by ${how ?? 'a signal'}`;
  if (hasOomKills === true) {
    return exited(
      `${killed}, probably by the kernel's OOM killer, which has been active since the node started`,
      memoryAdvice(pid),
    );
  }
  const sender =
    hasOomKills === false
      ? ", not by the kernel's OOM killer"
      : ', for example by kill -9 or for lack of memory';
  return exited(`${killed}${sender}`, [recover]);
}

function memoryAdvice(pid: number): readonly Advice[] {
  return [
    advice`Free memory or raise the memory limit (container, ulimit -v), then run ${recoverNodes(pid)}.`,
    'dmesg names the processes that the kernel has killed.',
  ];
}

function exited(message: string, suggestions: readonly Advice[]): NodeFailure {
  return { code: 'OMNIKV_NODE_EXITED', message, suggestions };
}

function quote(line: string): string {
  return printable(line.trim().slice(0, MAX_QUOTED));
}
