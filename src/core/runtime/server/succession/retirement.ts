/** Remembers that a node has retired, so that it never serves again unless an operator says so (D48). */

import { OmnikvError, reasonOf } from '../../../base/errors.js';
import type { Supervision } from '../../../base/supervision.js';
import type { ClusterLayout } from '../../../io/config/cluster-layout.js';
import {
  encodeSuccessorsFile,
  readSuccessorsFile,
  type StoredSuccessors,
} from '../../../io/config/successors-file.js';
import type { FileSystem, Logger } from '../../../io/platform/ports/index.js';
import { replaceFile } from '../../../io/storage/directory/data-directory.js';

type RetiredFor = NonNullable<StoredSuccessors['retiredFor']>;

export interface RetirementOptions {
  readonly fileSystem: FileSystem;
  readonly layout: Pick<ClusterLayout, 'successorsFile' | 'nodeDataDirectory'>;
  readonly pid: number;
  /** Set if the node was started with `omnikv run`. */
  readonly supervision: Supervision | undefined;
  readonly logger: Logger;
}

export class Retirement {
  readonly ignored: readonly string[];
  readonly #options: RetirementOptions;

  /** Throws `OMNIKV_CLUSTER_REPLACED` if the node has retired. */
  constructor(options: RetirementOptions) {
    this.#options = options;
    const { fileSystem, layout, pid } = options;
    const { retiredFor, ignored } = readSuccessorsFile(fileSystem, layout.successorsFile(pid));
    this.ignored = ignored;
    if (retiredFor !== undefined && !ignored.includes(retiredFor.clusterId))
      throw this.errorFor(retiredFor);
  }

  /** Never throws: the node must stop even if its disk is full, and then retires at its next meeting. */
  store({ clusterId, address }: RetiredFor): void {
    const { fileSystem, layout, pid, logger } = this.#options;
    const stored = { retiredFor: { clusterId, address }, ignored: [...this.ignored] };
    try {
      replaceFile(fileSystem, layout.successorsFile(pid), encodeSuccessorsFile(stored));
    } catch (error) {
      logger.error('retirement-not-stored', { reason: reasonOf(error) });
    }
  }

  errorFor({ clusterId, address }: RetiredFor): OmnikvError {
    const { layout, pid, supervision } = this.#options;
    const flag = `--ignore-successor ${clusterId}`;
    const restart = supervision
      ? `add ${flag} to the flags of its run command`
      : `run omnikv start ${flag}`;
    const rejoin = supervision?.hasMembers
      ? 'start it with an empty directory'
      : 'invite a node in the new cluster, and add --force to the printed join command';
    const message = `this cluster was replaced by the restored cluster ${clusterId} at ${address}, so node ${pid} has retired; its data is unchanged`;
    return new OmnikvError('OMNIKV_CLUSTER_REPLACED', message, {
      suggestions: [
        `The node may have writes that the new cluster lacks. Save them: omnikv export --from ${layout.nodeDataDirectory(pid)} --output old.jsonl`,
        `To use this host again, ${rejoin}.`,
        `If the restore was the mistake, stop the new cluster. Then, on each old host, ${restart}`,
      ],
    });
  }
}
