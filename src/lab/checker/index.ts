/**
 * The linearizability checker. Its models of the operations share types with the store, but no
 * logic.
 */

export type {
  BasicEntry,
  BasicOperation,
  BasicResult,
  CheckLimits,
  HeldValue,
  HistoryEntry,
  HistoryEvent,
  HistoryOperation,
  HistoryResult,
  HistoryStatement,
  Verdict,
} from './data/history.ts';
export { checkHistory } from './check-history.ts';
export { HistoryBook } from './history-book.ts';
export { statementsOf } from './data/statements.ts';
export { recordCall, type RecordedCall } from './store-history.ts';
export { HistoryRecorder, type HistoryRecorderOptions } from './history-recorder.ts';
export {
  formatHistoryEntry,
  formatHistoryEvent,
  HISTORY_HEADER,
  HistoryParser,
  parseHistory,
  type HistoryLineError,
  type ParsedHistory,
} from './history-lines.ts';
