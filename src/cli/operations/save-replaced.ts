/** The last step of a replacement: the replaced keys move from the cluster into a file (G50). */

import { statSync, type Stats } from 'node:fs';
import { dirname } from 'node:path';

import { string } from '@oclif/core/flags';
import { OmnikvError, reasonOf } from '../../core/base/errors.js';
import { DEFAULT_SNAPSHOT_TIMEOUT_MS } from '../../core/base/limits.js';
import { commandLine, printable } from '../../core/base/text.js';
import type { ClusterLocation } from '../../core/management/cluster/directory/find-cluster.js';
import { openNewSnapshot, saveBackup } from '../../core/tools/backup/index.js';
import { syncDirectoryIfPossible } from '../../core/tools/files/synced-file.js';
import {
  countSavedKeys,
  replacedKeysIn,
  type ReplacementClient,
} from '../../core/tools/import/index.js';
import {
  checkNewFile,
  isBucketUrl,
  resolveLocation,
  type EncryptionKey,
} from '../../core/tools/object-store/index.js';
import type { KeyFileFlags } from '../base/key-file-flag.js';
import { counted } from '../terminal/counted.js';
import type { Output } from '../terminal/output.js';
import { runStep } from '../terminal/progress.js';

export interface SaveContext {
  readonly flags: KeyFileFlags & { readonly save: string | undefined; readonly timeout: number };
  readonly key: EncryptionKey | undefined;
  readonly cluster: ClusterLocation;
  readonly replacements: ReplacementClient;
  readonly output: Output;
  readonly signal: AbortSignal;
}

export function saveFlag(preset = '') {
  const description = `a new file for the replaced keys, or a directory or bucket for one${preset}`;
  return string({ description, helpValue: 'PLACE' });
}

/** A file in a directory or bucket is named after its replacement, so a repeat finds it again. */
export function fileFor(id: string, place = '.'): string {
  if (place === '' || place === '-') {
    throw new OmnikvError('OMNIKV_USAGE', '--save names a new file, a directory or a bucket');
  }
  const location = resolveLocation(place);
  const isFolder =
    place.endsWith('/') ||
    /^s3:\/\/[^/]+$/.test(location) ||
    statusOf(location)?.isDirectory() === true;
  return isFolder ? `${location.replace(/\/$/, '')}/replaced-${id}.omnikv` : location;
}

/** The command that saves the replaced keys with the encryption that the user has asked for. */
export function saveCommand(file: string, flags: KeyFileFlags): string {
  return commandLine(['omnikv', 'replaced', '--save', file, ...keyFlagOf(flags)]);
}

function keyFlagOf(flags: KeyFileFlags): string[] {
  return flags['key-file'] === undefined ? [] : ['--key-file', flags['key-file']];
}

/** Drops the keys from the cluster only when the file is durable and verified. Returns the JSON result. */
export async function saveReplaced(id: string, context: SaveContext) {
  const { flags, output } = context;
  const file = fileFor(id, flags.save);
  const saved = await runStep(output, 'saving the replaced keys', () => write(file, id, context));
  if (context.key === undefined && file.endsWith('.age'))
    output.warn(`${printable(file)} is not encrypted, despite its name: that needs --key-file`);
  output.line(`saved the ${counted(saved, 'previous key')} in ${printable(file)}`);
  output.note(
    `to bring them back: ${commandLine(['omnikv', 'import', file, '--replace', ...keyFlagOf(flags)])}`,
    { isCommand: true },
  );
  await context.replacements.end(id, 'exchanged').catch((cause: unknown) => {
    const message = `the replaced keys are saved in ${file}, but the cluster may still hold them: ${reasonOf(cause)}`;
    const suggestions = [saveCommand(file, flags)];
    throw new OmnikvError('OMNIKV_PARTLY_DONE', message, { suggestions, cause });
  });
  return { saved, file };
}

async function write(
  file: string,
  id: string,
  { flags, key, cluster, signal }: SaveContext,
): Promise<number> {
  try {
    await checkNewFile(file, signal);
  } catch (error) {
    // An earlier command may have died between the file and the drop. Reading a pipe would block.
    const mayBeOwn = isBucketUrl(file) || statusOf(file)?.isFile() === true;
    const keyCount = mayBeOwn ? await countSavedKeys(file, id, key) : undefined;
    if (keyCount === undefined) throw error;
    if (!isBucketUrl(file)) await syncDirectoryIfPossible(dirname(file));
    return keyCount;
  }
  const deadlineMs = Math.max(flags.timeout, DEFAULT_SNAPSHOT_TIMEOUT_MS);
  const snapshot = await openNewSnapshot(cluster, { deadlineMs, signal });
  const { keyCount, chunks } = await replacedKeysIn(snapshot, id).finally(() =>
    snapshot.file.close(),
  );
  await saveBackup(file, chunks, { key, signal });
  return keyCount;
}

/** Returns undefined for any failure, which the check of the file then explains. */
function statusOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}
