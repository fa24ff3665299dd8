/** The file formats of `omnikv import` and `omnikv export`. */

export { detectFormat, IMPORT_FORMATS, type ImportFormat } from './detect-format.js';
export {
  cutExportError,
  describeShortfall,
  SHORTFALL_ADVICE,
  splitExportFields,
  type Shortfall,
} from './export-fields.js';
export { PieceSorter } from './piece-sorter.js';
export { readJsonLine, RedisRecordError } from './read-json.js';
export { RecordSorter } from './record-sorter.js';
export { FormatError, type KeyRecord } from './record.js';
export { importError, stageImport, type StagedImport } from './stage-import.js';
export { QUOTINGS } from './table-quoting.js';
export { writeRdb } from './write-rdb.js';
export { isExport } from './earlier-export.js';
export { EXPORT_FORMATS, writeExport } from './write-records.js';
