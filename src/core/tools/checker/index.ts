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
} from './data/history.js';
export { checkHistory } from './check-history.js';
export { HistoryBook } from './history-book.js';
export { statementsOf } from './data/statements.js';
export { recordCall, type RecordedCall } from './store-history.js';
export { HistoryRecorder, type HistoryRecorderOptions } from './history-recorder.js';
export {
  formatHistoryEntry,
  formatHistoryEvent,
  HISTORY_HEADER,
  HistoryParser,
  parseHistory,
  type HistoryLineError,
  type ParsedHistory,
} from './history-lines.js';
