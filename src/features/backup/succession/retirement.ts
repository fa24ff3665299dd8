/** Remembers that a node has retired, so that it never serves again unless an operator says so (D48). */

import { resolve } from 'node:path';

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import {
  encodeSuccessorsFile,
  readSuccessorsFile,
  type StoredSuccessors,
} from '../../hosts/cluster/successors-file.ts';
import type { FileSystem, Logger } from '../../../core/base/platform/ports/index.ts';
import { replaceDataFile } from '../../../core/log/storage/directory/data-directory.ts';

type RetiredFor = NonNullable<StoredSuccessors['retiredFor']>;
export type AbandonedMember = NonNullable<StoredSuccessors['abandoned']>[number];

export interface RetirementOptions {
  readonly fileSystem: FileSystem;
  readonly layout: Pick<ClusterLayout, 'successorsFile' | 'nodeDataDirectory'>;
  readonly pid: number;
  readonly logger: Logger;
}

export class Retirement {
  readonly ignored: readonly string[];
  readonly #options: RetirementOptions;
  #stored: StoredSuccessors;

  /** Throws `OMNIKV_CLUSTER_REPLACED` if the node has retired. */
  constructor(options: RetirementOptions) {
    this.#options = options;
    const { fileSystem, layout, pid } = options;
    this.#stored = readSuccessorsFile(fileSystem, layout.successorsFile(pid));
    const { retiredFor, ignored } = this.#stored;
    this.ignored = ignored;
    if (retiredFor !== undefined && !ignored.includes(retiredFor.clusterId))
      throw this.errorFor(retiredFor);
  }

  /** The members whose other half this node looks for. They share the file. */
  get abandoned(): readonly AbandonedMember[] {
    return this.#stored.abandoned ?? [];
  }

  /** Never throws: the node must stop even if its disk is full, and then retires at its next meeting. */
  store({ clusterId, address }: RetiredFor): void {
    this.#write({ retiredFor: { clusterId, address } }, 'retirement-not-stored');
  }

  /** Never throws, because the survivors must serve again even if the disk is full. */
  storeAbandoned(abandoned: readonly AbandonedMember[]): void {
    this.#write({ abandoned: [...abandoned] }, 'abandoned-members-not-stored');
  }

  #write(changes: Partial<StoredSuccessors>, failureEvent: string): void {
    const { fileSystem, layout, pid, logger } = this.#options;
    this.#stored = { ...this.#stored, ...changes };
    try {
      replaceDataFile(fileSystem, layout.successorsFile(pid), encodeSuccessorsFile(this.#stored));
    } catch (error) {
      logger.error(failureEvent, { reason: reasonOf(error) });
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
