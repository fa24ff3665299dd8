/**
 * What `verify` says: an error that names what is wrong, or nothing.
 *
 * Commands answer the same questions with an exit status; a test needs the next step in its own words.
 */

import { assert } from '../assert.js';
import {
  checkHistory,
  formatHistoryEntry,
  parseHistory,
  type CheckLimits,
} from '../checker/index.js';
import type { VerifyReport } from '../admin/index.js';
import { OmnikvError } from '../errors.js';

/** Undefined: every node holds the same state. */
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

/** `lines`: as `startRecording` writes them. Undefined: some order explains every answer. */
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
