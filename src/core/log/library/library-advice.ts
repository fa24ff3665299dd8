/** Replaces advice for the operator of a cluster, whose commands fail for a program that has only a log. */

import { adviceOf, OmnikvError, replaceAdvice, type ErrorId } from '../../base/errors.ts';

const REPLACE =
  'start a server with isJoining and a pid above all earlier ones, and replace this one with reconfigure.';

const ADVICE: Partial<Record<ErrorId, string>> = {
  OMNIKV_DATA_MISSING: `If the directory was moved or is not mounted, put it back, but never an older copy. A new server needs PersistentStorage.create. If the data is lost, ${REPLACE}`,
  OMNIKV_CORRUPT_DATA: `Keep the directory as it is. Then ${REPLACE}`,
  OMNIKV_IDENTITY_MISMATCH: `Check the path and the identity. If this server's directory is lost, ${REPLACE}`,
  OMNIKV_UNSUPPORTED_FORMAT: 'Install the version of omnikv that wrote the data, or a newer one.',
  OMNIKV_DATA_IN_USE:
    'Stop the process that has the storage open. In this process, await its close() first.',
  OMNIKV_NETWORK_DISK: 'Put the storage on a local disk.',
  OMNIKV_PROCESS_LIMIT: 'Raise that limit of the process, and open the storage again.',
  OMNIKV_RECONFIGURING:
    'Wait for the event configurationEntered, and repeat your change if it is still needed.',
};
const OTHER_ADVICE = 'Correct the cause that the message names, and try again.';

/** Changes the error in place, so that it keeps its class and its stack. Only a plain string has no command. */
export function adviseProgram<Thrown>(error: Thrown): Thrown {
  if (!(error instanceof OmnikvError)) return error;
  const given = adviceOf(error);
  const plain = given.filter((advice) => typeof advice === 'string');
  if (plain.length > 0 && plain.length === given.length) return error;
  replaceAdvice(error, [...plain, ADVICE[error.code] ?? OTHER_ADVICE]);
  return error;
}

export function throwAdvised(error: unknown): never {
  throw adviseProgram(error);
}
