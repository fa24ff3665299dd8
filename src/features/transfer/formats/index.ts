/** The file formats of `omnikv import` and `omnikv export`. */

export { detectFormat, IMPORT_FORMATS, type ImportFormat } from './detect-format.ts';
export {
  cutExportError,
  describeShortfall,
  SHORTFALL_ADVICE,
  splitExportFields,
  type Shortfall,
} from './export-fields.ts';
export { PieceSorter } from './piece-sorter.ts';
export { readJsonLine, RedisRecordError } from './read-json.ts';
export { RecordSorter } from './record-sorter.ts';
export { FormatError, type KeyRecord } from './record.ts';
export { importError, stageImport, type StagedImport } from './stage-import.ts';
export { QUOTINGS } from './table-quoting.ts';
export { writeRdb } from './write-rdb.ts';
export { isExport } from './earlier-export.ts';
export { EXPORT_FORMATS, writeExport } from './write-records.ts';
