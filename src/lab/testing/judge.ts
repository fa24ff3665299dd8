/**
 * The checks behind `TestCluster.verify`. Each returns an error that describes the problem, with
 * suggestions for the author of a test, or undefined if the check passes.
 */

import { assert } from '../../core/base/assert.ts';
import {
  checkHistory,
  formatHistoryEntry,
  parseHistory,
  type CheckLimits,
} from '../checker/index.ts';
import type { VerifyReport } from '../../core/admin/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';

/** Returns undefined if all nodes are running and hold the same state. */
export function judgeStates(report: VerifyReport): OmnikvError | undefined {
  const missing = report.nodes.find(({ state }) => state !== 'running' && state !== 'starting');
  const { verdict, reason = '' } = report;
  if (verdict === 'different') return new OmnikvError('OMNIKV_STATES_DIFFER', reason);
  if (missing !== undefined) {
    const { pid, state } = missing;
    const next = state === 'paused' ? 'resume' : 'recover';
    return new OmnikvError(
      'OMNIKV_NODE_DOWN',
      `verify compares all nodes: node ${pid} is ${state}`,
      {
        suggestions: [`await cluster.${next}() before cluster.verify()`],
      },
    );
  }
  if (verdict === 'equal') return undefined;
  return new OmnikvError('OMNIKV_UNDECIDED', reason, {
    suggestions: ['Before cluster.verify(), await what is being written, and cluster.heal()'],
  });
}

/** Returns undefined if the history is linearizable. `lines` is the output of `startRecording`. */
export function judgeHistory(
  lines: readonly string[],
  limits: CheckLimits,
): OmnikvError | undefined {
  const history = parseHistory(lines.join('\n'));
  assert(history.ok, 'a recording can be read');
  const verdict = checkHistory(history.entries, limits);
  switch (verdict.kind) {
    case 'valid':
      return undefined;
    case 'undecided':
      return new OmnikvError('OMNIKV_UNDECIDED', `the history is too hard: ${verdict.reason}`, {
        suggestions: ['Use more keys, or fewer calls at once on one key'],
      });
    case 'invalid': {
      const { key, window } = verdict;
      const calls = window.map((entry) => `\n  ${formatHistoryEntry(entry)}`).join('');
      const message = `no order of these calls on key ${JSON.stringify(key)} explains their answers:${calls}`;
      return new OmnikvError('OMNIKV_NOT_LINEARIZABLE', message, {
        suggestions: [
          'With `record`, change keys only through cluster.connect(): other changes are not in the history',
        ],
      });
    }
  }
}
