/**
 * The directory of a node that runs a user's machine.
 *
 *     data/          the log and the snapshots, as for a node of the store
 *     machine.json   the machine's name, and how the node entered the cluster
 *
 * `machine.json` is durable before the node first votes. A directory that lacks it and has an
 * unused log has never voted, and may therefore be given any role. One with a used log is rejected.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import * as z from 'zod/mini';

import { isObject, parseJson } from '../../../core/base/json.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { wrongMachine } from '../../../core/store/kv/application.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { storageOptionsOf } from '../../../core/node/server/node-storage.ts';
import {
  IDENTITY_FILE,
  isDataAbsent,
  replaceDataFile,
} from '../../../core/log/storage/directory/data-directory.ts';
import { corruptData, withIo } from '../../../core/log/storage/format/storage-errors.ts';
import { PersistentStorage } from '../../../core/log/storage/index.ts';
import { isNodeId, type EmbeddedSettings } from './settings.ts';

export type TextByNode = Readonly<Record<number, string>>;

/** What the founders of a restored cluster have agreed on, so that all write the same snapshot (F13). */
export interface Origin {
  /** The id of the backup, or of the survivor's log. */
  readonly sourceId: string;
  /** The Unix time of the restore, which determines the first index and the log's clock. */
  readonly atMs: number;
  readonly countsDowntime: boolean;
}

export interface Admission {
  /** The id of each initial member's data directory. */
  readonly founders: TextByNode;
  /**
   * The other initial members. For a node that joined later, the other nodes in its `peers` option
   * and the members that they reported.
   */
  readonly peers: readonly number[];
  /** For a node that joined later, the addresses that the members had then. */
  readonly addresses?: TextByNode | undefined;
  /** Set if the cluster was restored. */
  readonly origin?: Origin | undefined;
}

interface MachineFile extends Admission {
  readonly format: number;
  readonly machine: string;
}

export interface NodeDirectory {
  readonly storage: PersistentStorage<Uint8Array>;
  /** Undefined for a new directory. */
  readonly admission: Admission | undefined;
}

const FORMAT = 1;
/** Only a restored cluster has this format, so all others can return to a release that lacks it. */
const RESTORED_FORMAT = 2;

/** Opens the directory or creates it, and holds its lock until the storage is closed. */
export async function openNodeDirectory(settings: EmbeddedSettings): Promise<NodeDirectory> {
  const { directory, machineName, clusterId, pid, logger } = settings;
  const path = dataPathOf(settings);
  rejectOtherData(settings);
  const before = readMachineFile(directory);
  if (before !== undefined && before.machine !== machineName) {
    throw wrongMachine(directory, before.machine, machineName);
  }
  if (before !== undefined && isDataAbsent(nodeFileSystem, path)) {
    throw lostData(pid, `${path} is gone`);
  }
  const options = storageOptionsOf({ path, identity: { clusterId, pid }, logger });
  const { storage } = await PersistentStorage.openOrCreate<Uint8Array>(options);
  try {
    // Another process may have written the file before this one got the lock.
    const admission = readMachineFile(directory);
    if (admission !== undefined || !storage.isUsed) return { storage, admission };
    throw lostData(pid, `${machineFileOf(directory)} is gone`);
  } catch (error) {
    await storage.close();
    throw error;
  }
}

export function idsOf(nodes: TextByNode): number[] {
  return Object.keys(nodes).map(Number);
}

export function dataPathOf({ directory }: EmbeddedSettings): string {
  return join(directory, 'data');
}

export function saveAdmission(
  { directory, machineName }: EmbeddedSettings,
  admission: Admission,
): void {
  const format = admission.origin === undefined ? FORMAT : RESTORED_FORMAT;
  const file: MachineFile = { format, machine: machineName, ...admission };
  replaceDataFile(
    nodeFileSystem,
    machineFileOf(directory),
    Buffer.from(`${JSON.stringify(file)}\n`),
  );
}

/** The error for a node that may have voted, and no longer knows how (P10). */
export function lostData(pid: number, evidence: string): OmnikvError {
  const message = `node ${pid} has lost its data and cannot return under that id: ${evidence}`;
  return new OmnikvError('OMNIKV_DATA_MISSING', message, {
    suggestions: [
      'If the directory was moved or is not mounted, put it back, but never an older copy.',
      `Otherwise start a node with a new, higher id and an empty directory, and call reconfigure() with that id instead of ${pid}.`,
      'If a majority is lost, start new nodes with the option restoreFrom.',
    ],
  });
}

function rejectOtherData({ directory, machineName }: EmbeddedSettings): void {
  if (existsSync(join(directory, 'config', 'cluster.toml')))
    throw wrongMachine(directory, undefined, machineName);
  if (existsSync(join(directory, IDENTITY_FILE))) {
    const message = `${directory} holds a log of the key-value store or of another program, and is not a directory of machine ${JSON.stringify(machineName)}`;
    throw new OmnikvError('OMNIKV_WRONG_MACHINE', message);
  }
  const networkDisk = machine.networkDiskOf(directory);
  if (networkDisk === undefined) return;
  // The directory lock cannot exclude a process on another machine (D37).
  throw new OmnikvError(
    'OMNIKV_NETWORK_DISK',
    `${directory} is on a network disk (${networkDisk})`,
    {
      suggestions: ['Use a directory on a local disk.'],
    },
  );
}

function machineFileOf(directory: string): string {
  return join(directory, 'machine.json');
}

const TEXT_BY_NODE = z
  .record(z.string().check(z.refine((id) => isNodeId(Number(id)))), z.string())
  .check(z.refine((texts) => Object.keys(texts).length > 0));

const MACHINE_FILE = z.object({
  format: z.literal([FORMAT, RESTORED_FORMAT]),
  machine: z.string(),
  founders: TEXT_BY_NODE,
  peers: z.array(z.custom<number>(isNodeId)),
  addresses: z.optional(TEXT_BY_NODE),
  origin: z.optional(
    z.object({ sourceId: z.string(), atMs: z.int(), countsDowntime: z.boolean() }),
  ),
});

function readMachineFile(directory: string): MachineFile | undefined {
  const path = machineFileOf(directory);
  if (!existsSync(path)) return undefined;
  const json = parseJson(withIo(path, 'reading', () => readFileSync(path, 'utf8')));
  if (isObject(json) && typeof json.format === 'number' && json.format > RESTORED_FORMAT) {
    throw new OmnikvError('OMNIKV_UNSUPPORTED_FORMAT', `${path} was written by a later omnikv`);
  }
  const file = MACHINE_FILE.safeParse(json);
  if (file.success) return file.data;
  throw corruptData(path, 0, 'the file is not valid');
}
