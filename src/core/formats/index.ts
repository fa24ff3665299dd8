/** The file formats of `omnikv import` and `omnikv export`. */

export { detectFormat, IMPORT_FORMATS } from './detect-format.js';
export { readJsonLine } from './read-json.js';
export { RecordSorter } from './record-sorter.js';
export { FormatError, type KeyRecord } from './record.js';
export { importError, stageImport, type StagedImport } from './stage-import.js';
export { EXPORT_FORMATS, writeRecords, type ExportFormat } from './write-records.js';
export { QUOTINGS } from './table-quoting.js';
