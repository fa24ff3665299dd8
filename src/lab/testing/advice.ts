/**
 * Suggestions for errors in tests. The cluster module suggests shell commands, so these replace
 * them with calls of `TestCluster`.
 */

import { actionsOf, renderAll } from '../../core/base/advice/index.ts';
import { adviceOf, OmnikvError, type ErrorId } from '../../core/base/errors.ts';

const NODES = "Nodes are named as on the command line: '2', '1,3', 'leader', 'followers', 'all'";
const QUORUM = 'await cluster.recover(), .resume() or .heal(): a majority must reach one another';

const ADVICE: Partial<Record<ErrorId, readonly string[]>> = {
  OMNIKV_UNKNOWN_NODE: [NODES],
  OMNIKV_NODE_DOWN: ['await cluster.recover(), or .resume(), before it'],
  OMNIKV_NO_QUORUM: [QUORUM],
  OMNIKV_UNREACHABLE: [QUORUM],
  OMNIKV_START_TIMEOUT: [QUORUM],
  OMNIKV_WAIT_TIMEOUT: [QUORUM],
  OMNIKV_NODE_EXITED: ["The node's log is in cluster.dir."],
  OMNIKV_NOT_HANDED_OVER: ["await cluster.waitFor('synced'), then try again"],
};

/**
 * Words the suggestions of an error for a test, whose cluster is in `directory`. Any other value is
 * returned unchanged.
 */
export function withTestSuggestions(thrown: unknown, directory: string | undefined): unknown {
  if (!(thrown instanceof OmnikvError)) return thrown;
  const cluster = directory === undefined ? undefined : (['--dir', directory] as const);
  const own = adviceOf(thrown);
  const suggestions = ADVICE[thrown.code];
  if (suggestions === undefined && own.every((item) => actionsOf(item).length === 0)) return thrown;
  return new OmnikvError(thrown.code, thrown.message, {
    suggestions: suggestions ?? renderAll(own, { supervisor: 'test', cluster }),
    cause: thrown.cause,
  });
}

/** Throws OMNIKV_USAGE for a wrong call, with an example as the suggestion. */
export function refuse(message: string, example: string, cause?: unknown): never {
  throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [example], cause });
}
