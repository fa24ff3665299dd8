/** Converts the arguments, results and errors of `submit` and `read` at the user's boundary. */

import { renderAll } from '../../../core/base/advice/index.ts';
import { wrongCall } from '../../../core/client/kv/program-error.ts';
import {
  adviceOf,
  OmnikvError,
  UnknownOutcomeError,
  type ErrorId,
} from '../../../core/base/errors.ts';
import { EFFECTS_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import { SHED_MESSAGE, type MachineReply } from '../../../core/store/kv/operations/machine.ts';
import { decodeData, encodeData, type Purpose } from '../state/data-codec.ts';
import { isThenable } from '../state/machine-state.ts';
import type { ErrorClass } from '../state/machine.ts';
import { NotData } from '../../../core/base/codec/tagged-json.ts';
import { readOnlyView } from '../state/read-only-view.ts';
import { reviveThrown } from '../state/thrown.ts';

const WAIT_FOR_MAJORITY = 'Call again once a majority of the nodes runs.';

/** Replaces the suggestions that the error registry words for the command line. */
const NEXT_STEPS: Partial<Record<ErrorId, string>> = {
  OMNIKV_INVALID_VALUE:
    'Use primitives, plain objects, arrays, Map, Set, Date, Temporal and typed arrays.',
  OMNIKV_VALUE_TOO_LARGE: 'Split the command into smaller ones.',
  OMNIKV_NO_QUORUM: WAIT_FOR_MAJORITY,
  OMNIKV_NOT_LEADER: WAIT_FOR_MAJORITY,
  OMNIKV_UNREACHABLE: WAIT_FOR_MAJORITY,
  OMNIKV_TIMEOUT: 'Call again, with a longer deadlineMs if the cluster is busy.',
  OMNIKV_OVERLOADED: 'Await earlier calls before you make more, then call again.',
  OMNIKV_NOT_HANDED_OVER: 'Call again once status() shows that node without a lag.',
  OMNIKV_UNKNOWN_NODE: 'Name one of node.members.',
  OMNIKV_SHUTTING_DOWN: 'Use a node that is running.',
  OMNIKV_UPGRADE_PENDING:
    'Start that node with this version of omnikv, or remove it with reconfigure(), and call again.',
  OMNIKV_UNKNOWN_OUTCOME:
    'The command may still take effect later, even if a read does not show it now. Submit it again only if it has an id that apply remembers.',
};

/** A node of 0.11.0, which a cluster below level 10 may have, cannot decode all values. */
export function encodeCommand(command: unknown, level: number): string {
  return encodeNamed('command', command, level >= EFFECTS_LEVEL ? 'effects' : 'logged');
}

/** The error of a command that the log records as failed. */
export function commandFailure(
  reply: Exclude<MachineReply, { kind: 'applied' }>,
  classes: readonly ErrorClass[] | undefined,
): OmnikvError {
  const { message } = reply;
  if (reply.kind === 'threwValue')
    return new OmnikvError('OMNIKV_COMMAND_FAILED', message, {
      cause: reviveThrown(reply, classes),
    });
  const code = message === SHED_MESSAGE ? 'OMNIKV_OVERLOADED' : 'OMNIKV_COMMAND_FAILED';
  return new OmnikvError(code, message);
}

/** The error for a feature that needs level 10. */
export function notFinished(what: string): OmnikvError {
  return new OmnikvError(
    'OMNIKV_UPGRADE_PENDING',
    `${what} needs a cluster whose upgrade is finished`,
    {
      suggestions: ['Once all members run this version of omnikv, call node.finishUpgrade().'],
    },
  );
}

/** Returns a copy of the query's value, which later commands cannot change. */
export function runQuery<State, Value>(query: (state: State) => Value, state: State): Value {
  const value = callOnView(query, state);
  if (isThenable(value)) {
    value.then(undefined, () => undefined);
    throw wrongCall('the query of a read must be synchronous, because the state changes meanwhile');
  }
  if (typeof value !== 'object' && typeof value !== 'function') return value;
  return decodeData(encodeNamed('query(state)', value, 'copy')) as Value;
}

function callOnView<State, Value>(query: (state: State) => Value, state: State): Value {
  try {
    return query(readOnlyView(state));
  } catch (error) {
    // The view is a proxy, which structuredClone rejects with a message that hides that cause.
    if (!(error instanceof DOMException) || error.name !== 'DataCloneError') throw error;
    const message = 'structuredClone cannot copy the read-only view that a query gets';
    throw new OmnikvError('OMNIKV_USAGE', message, {
      suggestions: ['Return the value itself, because the call resolves to a copy of it.'],
      cause: error,
    });
  }
}

/**
 * Creates an `OmnikvError` again where the caller awaits, so that its stack shows the call.
 * `failure` is why the node has stopped, if it has. It replaces the error, except that an unknown
 * outcome stays one. Other errors are returned unchanged.
 */
export function forCaller(error: unknown, failure: OmnikvError | undefined): unknown {
  if (!(error instanceof OmnikvError)) return error;
  if (error instanceof UnknownOutcomeError) {
    const message = failure
      ? `the node stopped before it knew the outcome: ${failure.message}`
      : error.message;
    return new UnknownOutcomeError(message, { ...optionsOf(error), cause: failure ?? error.cause });
  }
  const source = failure ?? error;
  return new OmnikvError(source.code, source.message, optionsOf(source));
}

function optionsOf(error: OmnikvError) {
  const step = NEXT_STEPS[error.code];
  const suggestions =
    step === undefined ? renderAll(adviceOf(error), { supervisor: 'program' }) : [step];
  return { cause: error.cause, suggestions };
}

function encodeNamed(root: string, value: unknown, purpose: Purpose): string {
  try {
    return encodeData(value, purpose);
  } catch (error) {
    if (!(error instanceof NotData)) throw error;
    const message = `${error.describe(root)}, which cannot be copied as data`;
    throw forCaller(new OmnikvError('OMNIKV_INVALID_VALUE', message), undefined);
  }
}
