/** Files that a user names on the command line: paths, `-`, pipes and gzip. */

export { requireAnswer } from './dead-mount.js';
export { kindOfInput, rejectOtherKind } from './file-kind.js';
export {
  adviceForDirectory,
  nodeDataIn,
  APPEND_ONLY_ADVICE,
  Input,
  nameOfInput,
  openRawInput,
  readError,
  redisCommandsAdvice,
} from './input.js';
export { isStandardOutput, makePrivateIfNew, writeOutput } from './output.js';
export { openSeekable, readFromStart, type SeekableFile } from './seekable.js';
export { TemporaryFile } from './temporary-file.js';
