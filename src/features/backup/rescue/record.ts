/**
 * `data/node1/rescued.json` says what a rescue has done. It is written with the new cluster, and
 * removed once a command has printed it, so the repetition of a killed command reports the same.
 */

import * as z from 'zod/mini';

import { parseJson } from '../../../core/base/json.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import {
  readIfThere,
  removeIfThere,
  writeFileAtomically,
} from '../../../core/cluster/directory/cluster-files.ts';

const TEXTS = z.readonly(z.array(z.string()));
const END = z.object({
  path: z.string(),
  endIdx: z.number(),
  timeMs: z.optional(z.number()),
  isCompared: z.boolean(),
});

const RECORD = z.object({
  clusterId: z.string(),
  atMs: z.number(),
  nodeCount: z.number(),
  predecessors: TEXTS,
  /** The path or the location of the source that was used. */
  source: z.string(),
  ends: z.readonly(z.array(END)),
  /** The names of the sources that could not be read. */
  skipped: TEXTS,
  warnings: TEXTS,
  /** Where the old files are. Absent if the directory had no node. */
  movedTo: z.optional(z.string()),
  /** The old cluster's members on other hosts. */
  others: z.readonly(z.array(z.object({ address: z.string(), zone: z.optional(z.string()) }))),
  /** Set if the authority is new. Each item has the arguments that invite one dropped client again. */
  invitations: z.optional(z.readonly(z.array(TEXTS))),
  /** False if a supervisor or the operator starts the nodes. */
  isStartedByCommand: z.boolean(),
});

export type RescueRecord = Readonly<z.infer<typeof RECORD>>;

export function writeRecord({ rescueRecordFile }: ClusterLayout, record: RescueRecord): void {
  writeFileAtomically(fileSystem, rescueRecordFile, Buffer.from(`${JSON.stringify(record)}\n`));
}

/** An invalid file counts as absent, because the cluster needs nothing from it. */
export function readRecord({ rescueRecordFile }: ClusterLayout): RescueRecord | undefined {
  return readIfThere(
    fileSystem,
    rescueRecordFile,
    (bytes) => RECORD.safeParse(parseJson(bytes)).data,
  );
}

export function removeRecord({ rescueRecordFile }: ClusterLayout): void {
  removeIfThere(fileSystem, rescueRecordFile);
}
