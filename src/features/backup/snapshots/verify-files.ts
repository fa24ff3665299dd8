/**
 * Checks whether a node could start from its files, by reading the log and every byte of the
 * snapshot that the log refers to. Nothing is modified (D31).
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import { readIdentity, snapshotFile } from '../../../core/log/storage/index.ts';
import {
  problemOf,
  verifyLog,
  type InspectionOptions,
  type LogVerification,
} from '../../../core/log/storage/inspection.ts';
import { corruptData, missingSnapshot } from '../../../core/log/storage/format/storage-errors.ts';
import { readSnapshot } from './read-snapshot.ts';

/**
 * Damage is reported in the result. Throws OMNIKV_DATA_MISSING, OMNIKV_UNSUPPORTED_FORMAT or
 * OMNIKV_IO.
 */
export function verifyFiles(options: InspectionOptions): LogVerification {
  for (let goneIdx = 0; ;) {
    const log = verifyLog(options);
    const { snapshotIdx } = log.state;
    if (log.verdict === 'corrupt' || snapshotIdx === 0) return log;
    const file = snapshotFile(options.path, snapshotIdx);
    try {
      if (snapshotIdx === goneIdx) throw missingSnapshot(file);
      if (checkUnlessGone(options, snapshotIdx)) return log;
    } catch (error) {
      const problem = problemOf(error, file);
      if (problem === undefined) throw error;
      return { ...log, verdict: 'corrupt', problems: [...log.problems, problem] };
    }
    // The snapshot is gone. A running node may have replaced it, so read the log again.
    goneIdx = snapshotIdx;
  }
}

function checkUnlessGone(options: InspectionOptions, namedIdx: number): boolean {
  const file = snapshotFile(options.path, namedIdx);
  const { clusterId } = readIdentity(options);
  try {
    for (const { snapshotIdx, part } of readSnapshot(options.fileSystem, file)) {
      if (part.kind !== 'head' || (snapshotIdx === namedIdx && part.clusterId === clusterId))
        continue;
      throw corruptData(file, 0, `it is snapshot ${snapshotIdx} of cluster ${part.clusterId}`);
    }
    return true;
  } catch (error) {
    if (error instanceof OmnikvError && options.fileSystem.status(file) === undefined) return false;
    throw error;
  }
}
