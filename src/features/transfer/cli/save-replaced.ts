/** Saves in a file the keys that a replacement has replaced (G50), or that a merge will overwrite (G101). */

import { statSync, type Stats } from 'node:fs';
import { dirname } from 'node:path';
import { Readable } from 'node:stream';

import { advice, again, omnikv } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { DEFAULT_SNAPSHOT_TIMEOUT_MS } from '../../../core/base/limits.ts';
import { printable } from '../../../core/base/text.ts';
import type { ClusterLocation } from '../../../core/cluster/directory/cluster-handle.ts';
import { openNewSnapshot, saveBackup, unlessBackupOf } from '../../backup/snapshots/index.ts';
import { syncDirectoryIfPossible } from '../../../core/files/synced-file.ts';
import {
  countSavedKeys,
  describeLibraries,
  describeSavedFile,
  newReplacementId,
  replacedKeysIn,
  type OverwrittenKeys,
  type SaveOptions,
} from '../import/index.ts';
import {
  checkNewFile,
  checkOverwrite,
  isBucketUrl,
  resolveLocation,
  writeFileAt,
  type EncryptionKey,
} from '../../backup/object-store/index.ts';
import { hidePath } from '../../../cli/base/publish-guard.ts';
import { bucketFlagWords } from '../../backup/cli/bucket-flags.ts';
import type { SaveFlags } from './import-flags.ts';
import type { KeyFileFlags } from '../../backup/cli/key-file-flag.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import type { Interruption } from '../../../cli/terminal/interruption.ts';
import type { Output } from '../../../cli/terminal/output.ts';
import { runStep } from '../../../cli/terminal/progress.ts';

export interface SaveContext {
  /** The command that has replaced the keys, if it is the running one. */
  readonly name?: 'import' | 'undo';
  readonly flags: KeyFileFlags &
    SaveFlags & { readonly timeout: number; readonly 'overwrite-saved'?: boolean };
  /** Encrypts the saved keys. */
  readonly key: EncryptionKey | undefined;
  readonly cluster: ClusterLocation;
  readonly output: Output;
  readonly interruption: Interruption;
}

/** The JSON result. */
export interface Saved {
  /** The number of keys. */
  readonly saved: number;
  readonly file: string;
}

/** A file in a directory or bucket is named after its replacement, so a repeat finds it again. */
export function fileFor(id: string, place = '.', extension = 'omnikv'): string {
  if (place === '' || place === '-') {
    const problem = place === '' ? 'is empty' : 'cannot be standard output';
    const message = `--save ${problem}: name a new file, a directory or a bucket`;
    throw new OmnikvError('OMNIKV_USAGE', message);
  }
  const location = resolveLocation(place);
  const isFolder =
    place.endsWith('/') ||
    /^s3:\/\/[^/]+$/.test(location) ||
    statusOf(location)?.isDirectory() === true;
  return isFolder ? `${location.replace(/\/$/, '')}/replaced-${id}.${extension}` : location;
}

/**
 * Throws unless the replaced keys can be saved in `file`. Returns whether they overwrite those of an earlier
 * replacement, which is the only file that a replacement ever removes, and only if the user names it.
 */
export async function checkSavedFile(
  file: string,
  { flags, key, cluster }: SaveContext,
  signal?: AbortSignal,
): Promise<boolean> {
  const overwrites =
    flags['overwrite-saved'] === true &&
    (await checkOverwrite(file, key, async (input) => {
      const objection = await unlessBackupOf(cluster.clusterId)(input);
      if (objection !== undefined || (await describeSavedFile(file, key))) return objection;
      return 'it is not a whole file of replaced keys';
    }));
  // The new file is written beside the one that it overwrites.
  await checkNewFile(overwrites ? `${file}.new` : file, signal);
  return overwrites;
}

export function saveOptionsOf(context: SaveContext): SaveOptions<Saved> {
  return {
    save: (id) => saveReplaced(id, context),
    // The advice keeps the encryption that the user has asked for.
    saveAdvice: (saved) => {
      const file = saved?.file ?? 'FILE';
      const encryption = [...encryptionFlagsOf(context), ...bucketFlagWords(context.flags)];
      return omnikv`replaced --save ${file} ${encryption}`;
    },
  };
}

export function keyFlagOf(path: string | undefined): string[] {
  return path === undefined ? [] : ['--key-file', path];
}

function encryptionFlagsOf({ key, flags }: SaveContext): string[] {
  return flags['no-encrypt'] === true ? ['--no-encrypt'] : keyFlagOf(key?.path);
}

/** Resolves when the file is durable and verified. */
async function saveReplaced(id: string, context: SaveContext): Promise<Saved> {
  const { flags, output } = context;
  context.interruption.begin();
  const file = fileFor(id, flags.save);
  const saved = await runStep(output, 'saving the replaced keys', () => write(file, id, context));
  if (saved > 0) output.line(`saved the ${counted(saved, 'previous key')} in ${printable(file)}`);
  // An empty file is the usual result of an undo, whose last line names the file anyway.
  else if (context.name !== 'undo')
    output.line(`no key was overwritten or removed, so ${printable(file)} holds none`);
  if (!isBucketUrl(file)) await hidePath(output, file);
  return { saved, file };
}

/** The last line of a replacement, which must not read like a remedy for some of the replaced keys. */
export function noteTakingBack(
  context: SaveContext,
  file: string,
  name: 'undo' | 'import' | 'replacement',
): void {
  const command = omnikv`import ${file} --replace ${encryptionFlagsOf(context)}`;
  context.output.note(
    advice`to take the whole ${name} back, and lose all writes since: ${command}`,
    {
      isCommand: true,
    },
  );
}

/** Resolves when the file is durable. */
export async function saveOverwritten(
  overwritten: OverwrittenKeys,
  context: SaveContext,
): Promise<Saved> {
  const { flags, key, output } = context;
  const { signal } = context.interruption;
  const { keyCount, libraries } = overwritten;
  const file = fileFor(newReplacementId(), flags.save, 'jsonl');
  try {
    await checkNewFile(file, signal);
    const chunks = Readable.from(overwritten.lines(), { objectMode: false });
    await writeFileAt(file, chunks, { key, signal, isBinary: true });
  } catch (cause) {
    if (!(cause instanceof OmnikvError)) throw cause;
    const other = advice`To save them in another place: ${again({ save: 'PLACE' })}`;
    throw new OmnikvError(cause.code, `cannot save the keys to overwrite: ${cause.message}`, {
      suggestions: [other],
      cause,
    });
  }
  if (!isBucketUrl(file)) await hidePath(output, file);
  const further = libraries.length > 0 ? ` and ${describeLibraries(libraries)}` : '';
  output.endLine();
  output.note(`saved the ${counted(keyCount, 'previous key')}${further} in ${printable(file)}`);
  const command = omnikv`import ${file} --merge ${encryptionFlagsOf(context)}`;
  output.note(advice`to bring them back: ${command}`, { isCommand: true });
  return { saved: keyCount, file };
}

async function write(file: string, id: string, context: SaveContext): Promise<number> {
  const { flags, key, cluster } = context;
  const { signal } = context.interruption;
  // An earlier command may have died between the file and the drop. Reading a pipe would block.
  const mayBeOwn = isBucketUrl(file) || statusOf(file)?.isFile() === true;
  const savedCount = mayBeOwn ? await countSavedKeys(file, id, key) : undefined;
  if (savedCount !== undefined) {
    if (!isBucketUrl(file)) await syncDirectoryIfPossible(dirname(file));
    return savedCount;
  }
  const overwrites = await checkSavedFile(file, context, signal);
  const deadlineMs = Math.max(flags.timeout, DEFAULT_SNAPSHOT_TIMEOUT_MS);
  const snapshot = await openNewSnapshot(cluster, { deadlineMs, signal });
  const { keyCount, chunks } = await replacedKeysIn(snapshot, id).finally(() =>
    snapshot.file.close(),
  );
  await saveBackup(file, chunks, { key, signal, overwrites });
  return keyCount;
}

/** Returns undefined for any failure, which the check of the file then explains. */
export function statusOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}
