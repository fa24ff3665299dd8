/** omnikv adopt: makes a copy of a cluster the original, and the one that its archive follows. */

import { string } from '@oclif/core/args';
import { boolean } from '@oclif/core/flags';
import { isOwnArchive } from '../features/backup/cli/backup-settings.ts';
import {
  backupSettingsOf,
  reachOwnBucket,
  writingKey,
} from '../features/backup/cli/directory-access.ts';
import {
  applyBucketFlags,
  bucketFlags,
  type BucketFlags,
} from '../features/backup/cli/bucket-flags.ts';
import { ClusterCommand, type DirectoryFlags } from '../cli/base/cluster-command.ts';
import { snapshotTimeoutFlag } from '../cli/base/flags.ts';
import {
  keyFileFlag,
  keyOf,
  noEncryptFlag,
  type KeyFileFlags,
} from '../features/backup/cli/key-file-flag.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import type { JsonObject } from '../cli/terminal/output.ts';
import { advice, startNodes } from '../core/base/advice/index.ts';
import { OmnikvError } from '../core/base/errors.ts';
import { retentionOf } from '../features/backup/cluster/backup-config.ts';
import { nodeFileSystem as fileSystem } from '../core/base/platform/node/node-file-system.ts';
import { adoptCluster, isRemote } from '../core/cluster/index.ts';
import { hasQuorum } from '../features/hosts/cluster/with-credential.ts';
import { isBackupConfigured } from '../features/backup/cluster/archiver-record.ts';
import { adoptArchive, describeDivergence, formatTime } from '../features/backup/archive/index.ts';
import { resolveLocation } from '../features/backup/object-store/index.ts';

interface AdoptFlags extends DirectoryFlags, KeyFileFlags, BucketFlags {
  readonly yes: boolean;
  readonly timeout: number;
}

export default class Adopt extends ClusterCommand {
  static override summary = 'Make a copied cluster directory the original.';
  static override description =
    'A move to another file system or host copies the data, and a copy never writes the archive of its original. ' +
    'After this command, the directory continues that archive. Never start the former original again. ' +
    'If the archive has entries that the running cluster lacks, its archiver writes nothing until you restore the archive, ' +
    'or give those entries up with --yes. They then stay in an earlier timeline until --keep ends it. ' +
    'For backup --follow, run the command beside that archiver, and name its archive and its key.';
  static override examples = ['<%= config.bin %> adopt', '<%= config.bin %> adopt archive --yes'];
  static override args = {
    archive: string({
      description: 'the archive that this cluster continues (with --yes, that of --backup)',
      ignoreStdin: true,
    }),
  };
  static override flags = {
    yes: boolean({ description: 'give up the archived entries that the running cluster lacks' }),
    ...keyFileFlag(),
    ...noEncryptFlag(),
    ...bucketFlags(),
    timeout: snapshotTimeoutFlag(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Adopt);
    const cluster = this.reachCluster(flags);
    const name =
      args.archive ?? (flags.yes ? (await backupSettingsOf(cluster.layout))?.location : undefined);
    if (name === '' || (name === undefined && flags.yes))
      throw usageError('adopt', 'name the ARCHIVE that this cluster should continue');
    const hasDirectory = name === undefined || !isRemote(cluster);
    const directory = hasDirectory ? await this.#adoptDirectory(flags, name === undefined) : {};
    const archive = name === undefined ? {} : await this.#adoptArchive(name, flags);
    this.output.success({ ...directory, ...archive });
  }

  async #adoptDirectory(flags: DirectoryFlags, isAll: boolean): Promise<JsonObject> {
    const cluster = this.findCluster(flags);
    const { directory } = cluster.layout;
    const { from, former } = await adoptCluster(cluster);
    if (isAll || from !== undefined)
      this.output.line(`${directory} is ${from === undefined ? 'already' : 'now'} the original`);
    if (former === 'marked') this.output.note(`${from} is a copy from now on`);
    if (former === 'unmarked')
      this.output.warn(
        `${from} cannot be written, so it is not marked as a copy; never start it again`,
      );
    if (isAll && from !== undefined && isBackupConfigured(cluster))
      this.output.note(advice`to continue its archive: ${startNodes()}`);
    return { directory, from: from ?? null };
  }

  async #adoptArchive(name: string, flags: AdoptFlags): Promise<JsonObject> {
    const cluster = this.reachCluster(flags);
    const { layout } = cluster;
    if (!(await hasQuorum(cluster))) {
      const message = 'the cluster has no quorum, so its log cannot be compared with the archive';
      throw new OmnikvError('OMNIKV_UNREACHABLE', message, { suggestions: [startNodes()] });
    }
    await reachOwnBucket(this.output, flags, name);
    applyBucketFlags(flags, name);
    const location = resolveLocation(name);
    const isOwn = layout !== undefined && (await isOwnArchive({ layout, fileSystem }, location));
    // The flags of backup --follow are unknown here, so nothing of its archive is deleted.
    const settings = (isOwn ? await backupSettingsOf(layout) : undefined) ?? { appendOnly: true };
    const key = await writingKey(await keyOf(flags), flags, layout, location);
    this.interruption.begin();
    const givenUp = await this.step('bringing the archive up to date', () =>
      adoptArchive(cluster, {
        ...retentionOf(settings),
        location,
        key,
        mayGiveUp: flags.yes,
        timeoutMs: flags.timeout,
        signal: this.interruption.signal,
        onEvent: (event) => {
          if (event.kind === 'problem') this.output.warn(event.message);
        },
      }),
    ).finally(() => this.interruption.end());
    this.output.line(`${location} ${givenUp ? 'now' : 'already'} follows this cluster`);
    if (givenUp === undefined) return { archive: location, givenUp: null };
    this.output.note(`its earlier timeline keeps ${describeDivergence(givenUp)}`);
    const { entryCount, fromMs, toMs, writer = null } = givenUp;
    const times = { from: formatTime(fromMs), to: formatTime(toMs) };
    return { archive: location, givenUp: { entryCount, ...times, writer } };
  }
}
