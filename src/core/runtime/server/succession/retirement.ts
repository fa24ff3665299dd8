/** Remembers that a node has retired, so that it never serves again unless an operator says so (D48). */

import { resolve } from 'node:path';

import { advice, omnikv } from '../../../base/advice/index.js';
import { OmnikvError, reasonOf } from '../../../base/errors.js';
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
    const { layout, pid } = this.#options;
    const data = resolve(layout.nodeDataDirectory(pid));
    const message = `this cluster was replaced by the restored cluster ${clusterId} at ${address}, so node ${pid} has retired; its data is unchanged`;
    return new OmnikvError('OMNIKV_CLUSTER_REPLACED', message, {
      suggestions: [
        advice`The node may have writes that the new cluster lacks. Save them: ${omnikv`export --from ${data} --output old.jsonl`}`,
        advice`To use this host in the new cluster, ${{ kind: 'rejoin' }}.`,
        advice`If the restore was the mistake, stop the new cluster. Then, on each old host, ${{ kind: 'ignoreSuccessor', clusterId }}`,
      ],
    });
  }
}
