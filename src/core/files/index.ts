/** Files that a user names on the command line: paths, `-`, pipes and gzip. */

export { requireAnswer } from './dead-mount.ts';
export { kindOfInput, rejectOtherKind } from './file-kind.ts';
export {
  adviceForDirectory,
  nodeDataIn,
  APPEND_ONLY_ADVICE,
  Input,
  nameOfInput,
  openRawInput,
  readError,
  redisCommandsAdvice,
} from './input.ts';
export { isStandardOutput, makePrivateIfNew, writeOutput } from './output.ts';
export { openSeekable, readFromStart, type SeekableFile } from './seekable.ts';
export { TemporaryFile } from './temporary-file.ts';
