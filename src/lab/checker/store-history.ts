/**
 * Translates a client's requests and responses into the operations and results of a history, which
 * is the input of the linearizability checker.
 */

import type { Request, ResponseTo } from '../../core/client/client.ts';
import type { VersionedValue } from '../../core/store/kv/model/value.ts';
import {
  checkOperation,
  type Condition,
  type Statement,
  type Transaction,
} from '../../core/store/kv/operations/index.ts';
import type { OperationReply, StatementReply } from '../../core/store/kv/operations/replies.ts';
import type {
  Conditions,
  HeldValue,
  HistoryOperation,
  HistoryResult,
  HistoryStatement,
  StatementResult,
} from './data/history.ts';
import type { HistoryRecorder } from './history-recorder.ts';

type Response = ResponseTo<Request> | OperationReply;

/**
 * A call whose beginning is in the history. If its outcome is unknown, neither method is called.
 */
export interface RecordedCall {
  answered(response: Response): void;
  /** The call certainly had no effect. */
  failed(): void;
}

interface Ending {
  readonly result: HistoryResult | undefined;
  readonly at?: number | undefined;
}

/** Records the beginning of a request. Returns undefined for requests that histories leave out. */
export function recordCall(
  recorder: HistoryRecorder,
  caller: number,
  request: Request,
): RecordedCall | undefined {
  const ids = operationsOf(request).map((operation) => recorder.began(caller, operation));
  if (ids.length === 0) return undefined;
  const failed = (): void => {
    for (const id of ids) recorder.failed(id);
  };
  return {
    answered: (response) => {
      const ending = endingOf(request, response);
      if (ending === undefined) failed();
      else for (const id of ids) recorder.ended(id, ending.result, ending.at);
    },
    failed,
  };
}

function operationsOf(request: Request): readonly HistoryOperation[] {
  switch (request.kind) {
    case 'get':
      return request.consistency === 'local' ? [] : [{ kind: 'get', key: request.key }];
    case 'getMany': {
      const { keys, consistency, omitsValues } = request;
      const isRecorded = consistency !== 'local' && !omitsValues && keys.length > 0;
      return isRecorded ? [{ kind: 'getMany', keys: [...keys] }] : [];
    }
    case 'put':
    case 'delete':
    case 'increment':
    case 'decrement':
    case 'compareAndSet':
    case 'touch':
      // The client rejects an invalid operation, and the format may be unable to express it.
      return checkOperation(request) === undefined ? statementsFor(request) : [];
    case 'transaction': {
      if (checkOperation(request) !== undefined) return [];
      const statements = [...checksOf(request), ...withSkips(request.statements)];
      return [{ kind: 'transaction', statements, onError: request.onError }];
    }
    default:
      return [];
  }
}

/** Checks of locks are omitted, because histories do not include locks. */
function checksOf({ checks }: Pick<Transaction, 'checks'>): HistoryStatement[] {
  return checks.flatMap((check) =>
    check.kind === 'key'
      ? [{ kind: 'check', key: check.key, ...conditionsOf(check.condition) }]
      : [],
  );
}

/** A statement may become several, so the skips are counted again. */
function withSkips(statements: readonly Statement[]): HistoryStatement[] {
  const parts = statements.map(statementsFor);
  return parts.flatMap((own, at) =>
    own.map((each) =>
      'skips' in each
        ? { ...each, skips: parts.slice(at + 1, at + 1 + each.skips).flat().length }
        : each,
    ),
  );
}

/** A delete becomes one statement for each key. */
function statementsFor(statement: Statement): readonly HistoryStatement[] {
  switch (statement.kind) {
    case 'put': {
      const { kind, key, value, condition, ttlMs } = statement;
      return [
        { kind, key, value, ...conditionsOf(condition), ...(ttlMs !== undefined && { ttlMs }) },
      ];
    }
    case 'touch': {
      const { kind, key, condition, ttlMs } = statement;
      return [{ kind, key, ...conditionsOf(condition), ...(ttlMs !== undefined && { ttlMs }) }];
    }
    case 'delete': {
      const conditions = conditionsOf(statement.condition);
      return [...new Set(statement.keys)].map((key) => ({ kind: 'delete', key, ...conditions }));
    }
    case 'read':
      return [{ kind: 'get', key: statement.key }];
    case 'guard': {
      const { kind, key, test, isNegated, skips } = statement;
      if (test.kind === 'sameBytes') return [{ kind, key, ifBytes: test.value, isNegated, skips }];
      return [
        { kind, key, ...(test.kind === 'expiresWithin' && { testsTtl: true }), isNegated, skips },
      ];
    }
    case 'copy':
      return [{ kind: 'copy', key: statement.key }];
    case 'prolong':
      // The key lives at least this long from now on, if it expires at all.
      return [{ kind: 'touch', key: statement.key, ttlMs: statement.byMs }];
    case 'add':
    case 'increment':
    case 'decrement':
    case 'compareAndSet':
      return [statement];
  }
}

function conditionsOf(condition: Condition | undefined): Conditions {
  switch (condition?.kind) {
    case undefined:
      return {};
    case 'absent':
      return { ifAbsent: true };
    case 'present':
      return { ifPresent: true };
    case 'version':
      return { ifVersion: condition.version };
    case 'equal':
      return { ifEqual: condition.value };
  }
}

/** Undefined if the request had no effect and its response says nothing about a key. */
function endingOf(request: Request, response: Response): Ending | undefined {
  if (request.kind === 'transaction') return endingOfTransaction(request, response);
  switch (response.kind) {
    case 'value':
      return { result: { kind: 'value', ...heldOf(response.found) }, at: response.appliedIdx };
    case 'values': {
      const results = response.found.map((found) => ({ kind: 'value', ...heldOf(found) }) as const);
      return { result: { kind: 'results', results }, at: response.appliedIdx };
    }
    case 'quotaExceeded':
      return undefined;
    default: {
      const reply = response as StatementReply;
      const at = 'version' in reply ? reply.version : undefined;
      return { result: resultOf(request as Statement, reply), at };
    }
  }
}

function endingOfTransaction(
  { checks, statements }: Transaction,
  reply: Response,
): Ending | undefined {
  const aborted = (statement: number, result: StatementResult): Ending => {
    return { result: { kind: 'aborted', statement, result } };
  };
  switch (reply.kind) {
    case 'committed': {
      const results = statements.flatMap((statement, at) =>
        statementsFor(statement).map(() => resultOf(statement, reply.replies[at]!)),
      );
      const passed = checksOf({ checks }).map(() => undefined);
      return { result: { kind: 'results', results: [...passed, ...results] }, at: reply.version };
    }
    case 'checkFailed':
      if (checks[reply.at]?.kind !== 'key') return undefined;
      return aborted(checksOf({ checks: checks.slice(0, reply.at) }).length, {
        kind: 'conditionFailed',
        actual: heldOf(reply.actual),
      });
    case 'aborted': {
      const before = statements.slice(0, reply.at).flatMap(statementsFor).length;
      return aborted(
        checksOf({ checks }).length + before,
        resultOf(statements[reply.at]!, reply.reply)!,
      );
    }
    default:
      return undefined;
  }
}

/**
 * Returns undefined for a successful delete of several keys, whose reply says nothing about any one
 * of them.
 */
function resultOf(statement: Statement, reply: StatementReply): StatementResult | undefined {
  switch (reply.kind) {
    case 'deleted':
      if (statement.kind === 'delete' && statement.keys.length > 1) return undefined;
      return { kind: 'deleted', wasPresent: reply.count > 0 };
    case 'touched':
      return { kind: 'touched', wasPresent: reply.exists };
    case 'guarded':
      return { kind: 'guarded', wasPresent: reply.exists, isMet: reply.isMet };
    case 'number':
    case 'integer':
      return { kind: 'number', value: reply.value };
    case 'found':
      return { kind: 'value', ...heldOf(reply.actual) };
    case 'conditionFailed':
      // A copy fails because of its source, which says nothing about the key that it would write.
      if (statement.kind === 'copy') return { kind: 'skipped' };
      return { kind: 'conditionFailed', actual: heldOf(reply.actual) };
    case 'skipped':
    case 'replyTooLarge':
    case 'quotaExceeded':
      return { kind: 'skipped' };
    case 'stored':
    case 'swapped':
    case 'notANumber':
    case 'overflow':
    case 'underflow':
      return { kind: reply.kind };
  }
}

function heldOf(found: VersionedValue | undefined): HeldValue {
  return found === undefined
    ? { value: undefined }
    : { value: found.value, version: found.version };
}
