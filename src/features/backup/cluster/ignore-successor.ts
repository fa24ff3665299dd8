/** Lets retired nodes run again, if the restore that replaced their cluster was a mistake (D48). */

import { advice, elsewhere, omnikv } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { encodeSuccessorsFile, readSuccessorsFile } from '../../hosts/cluster/successors-file.ts';
import { writeFileAtomically } from '../../../core/cluster/directory/cluster-files.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';

/** The nodes read the decision at their next start, and keep it for good. Throws `OMNIKV_USAGE`. */
export function ignoreSuccessor(
  cluster: Cluster,
  pids: readonly number[],
  successorId: string | undefined,
): void {
  if (successorId === undefined) return;
  if (!/^[0-9a-f]{32}$/.test(successorId)) {
    const message =
      '--ignore-successor needs the id of the restored cluster, which has 32 hexadecimal digits';
    throw new OmnikvError('OMNIKV_USAGE', message, {
      suggestions: [
        advice`To see that id, run this on the host of a retired node: ${elsewhere(omnikv`status`)}`,
      ],
    });
  }
  const { fileSystem, layout } = cluster;
  for (const pid of pids) {
    // The start itself reports a node without data.
    if (fileSystem.status(layout.nodeDataDirectory(pid)) === undefined) continue;
    const path = layout.successorsFile(pid);
    const stored = readSuccessorsFile(fileSystem, path);
    if (stored.ignored.includes(successorId)) continue;
    const ignored = [...stored.ignored, successorId];
    writeFileAtomically(fileSystem, path, encodeSuccessorsFile({ ...stored, ignored }));
  }
}
