import { string } from '@oclif/core/args';
import { boolean, custom, string as stringFlag } from '@oclif/core/flags';
import { advice, omnikv } from '../core/base/advice/index.ts';
import {
  backupSettingsOf,
  reachOwnBucket,
  writingKey,
} from '../features/backup/cli/directory-access.ts';
import {
  checkDirectoryFlag,
  ClusterCommand,
  type DirectoryFlags,
  namedDirectory,
} from '../cli/base/cluster-command.ts';
import { counted } from '../cli/terminal/counted.ts';
import { durationFlag, snapshotTimeoutFlag } from '../cli/base/flags.ts';
import { applyBucketFlags, bucketFlags } from '../features/backup/cli/bucket-flags.ts';
import { guardArchive } from '../features/backup/cli/archive-guard.ts';
import { guardNewFile, hidePath } from '../cli/base/publish-guard.ts';
import {
  keyFileFlag,
  keyOf,
  noEncryptFlag,
  type KeyFileFlags,
} from '../features/backup/cli/key-file-flag.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { parseRetention, parseSize } from '../cli/base/units.ts';
import { readToken } from '../cli/operations/read-token.ts';
import { renderArchiveEvent } from '../features/backup/cli/render-archive.ts';
import { isOwnArchive, turnBackupOff } from '../features/backup/cli/backup-settings.ts';
import { DEFAULT_KEEP, retentionOf } from '../features/backup/cluster/backup-config.ts';
import { nodeFileSystem as fileSystem } from '../core/base/platform/node/node-file-system.ts';
import { detectSupervision } from '../core/base/platform/supervisor.ts';
import { keyOfToken, parseMemberList } from '../features/hosts/founding/index.ts';
import { isRemote, withResolvedLinks } from '../core/cluster/index.ts';
import { storeMountPoint } from '../features/backup/cluster/backup-disks.ts';
import { withCredential } from '../features/hosts/cluster/with-credential.ts';
import {
  archiverNameOf,
  followArchive,
  forgetAllArchives,
  forgetArchive,
  outageIfLockedOut,
} from '../features/backup/archive/index.ts';
import { reportBackup, takeBackup } from '../features/backup/snapshots/index.ts';
import { isStandardOutput } from '../core/files/index.ts';
import { isBucketUrl, resolveLocation } from '../features/backup/object-store/index.ts';
import { CLUSTER_FEATURES } from '../features/cluster.ts';

const CREDENTIAL_NOTES: Readonly<Record<string, string>> = {
  'credentials-renewed': 'the credentials were renewed for a rotation of the authority',
  'successor-followed': 'the credentials were renewed for the restored cluster',
  'enrolled-again': 'the archiver has enrolled again',
};

const retentionFlag = custom<number>({
  helpValue: 'TIME',
  parse: async (text) => await Promise.resolve(parseRetention(text)),
});

const sizeFlag = custom<number | 'none'>({
  helpValue: 'SIZE',
  parse: async (text) => await Promise.resolve(parseSize(text)),
});

const FOLLOW_FLAGS = ['keep', 'interval', 'max-size', 'append-only', 'members'] as const;

interface FollowFlags extends DirectoryFlags, KeyFileFlags {
  readonly interval?: number | undefined;
  readonly 'max-size'?: number | 'none' | undefined;
  readonly 'append-only'?: boolean | undefined;
  readonly keep?: number | undefined;
  readonly members?: string | undefined;
  readonly 'token-file'?: string | undefined;
  readonly timeout: number;
}

export default class Backup extends ClusterCommand {
  static override summary = 'Save all data in one file, or keep an archive of changes.';
  static override description =
    'The file holds one consistent state, with every write that was acknowledged before the command ' +
    'began. It is verified before it gets its final name, and replaces no file unless --overwrite is given. A name that ends in .gz is compressed. ' +
    'If config/backup.toml has a key, the file is encrypted with it. ' +
    'With --follow, the command runs until it is stopped, and keeps snapshots and the log in a directory or bucket, ' +
    'from which restore and export read the state of any second. To keep such an archive in the background, give --backup to init, start or run.';
  static override examples = [
    '<%= config.bin %> backup today.omnikv',
    '<%= config.bin %> backup "$(date +%F).omnikv"',
    '<%= config.bin %> backup nightly.omnikv --overwrite',
    '<%= config.bin %> backup - | gzip > today.omnikv.gz',
  ];
  static override args = {
    file: string({
      description:
        'a new file or s3://BUCKET/PATH; - is standard output; with --follow, an archive',
      ignoreStdin: true,
    }),
  };
  static override flags = {
    overwrite: boolean({
      description: 'replace FILE in one step, if it is an earlier backup of this cluster',
      exclusive: ['follow', 'no-archive', 'accept-disk'],
    }),
    follow: boolean({ description: 'keep an archive up to date in a directory or bucket' }),
    keep: retentionFlag({
      description: `with --follow, how far back the archive reaches (as so far, or ${DEFAULT_KEEP})`,
    }),
    interval: durationFlag({
      description: 'with --follow, how often new writes are stored (1s; 5s for a bucket)',
    }),
    'max-size': sizeFlag({
      description: 'with --follow, delete the oldest data if the archive exceeds this size',
    }),
    'append-only': boolean({
      description: 'with --follow, delete nothing; leave old objects to a lifecycle rule',
      exclusive: ['max-size'],
    }),
    members: stringFlag({
      description: "with --follow, get a credential from these nodes, with the nodes' token",
      helpValue: 'LIST',
      exclusive: ['url'],
    }),
    'token-file': stringFlag({
      description: 'read the token from this file instead of OMNIKV_TOKEN',
      helpValue: 'FILE',
      dependsOn: ['members'],
    }),
    'no-archive': boolean({
      description: 'make the nodes forget the archive FILE, or all archives, and turn --backup off',
      exclusive: ['follow', ...FOLLOW_FLAGS],
    }),
    'accept-disk': boolean({
      description: 'let the archiver of FILE stop waiting for its disk, and use the current one',
      exclusive: ['follow', 'no-archive', ...FOLLOW_FLAGS],
    }),
    ...keyFileFlag(),
    ...noEncryptFlag(),
    ...bucketFlags(),
    timeout: snapshotTimeoutFlag(),
  };

  protected override changesCluster(): boolean {
    return this.argv.includes('--no-archive');
  }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Backup);
    if (args.file === '') throw usageError('backup', 'FILE is empty: it names the file to write');
    if (flags['no-archive']) {
      await this.#forget(args.file, flags);
      return;
    }
    if (args.file === undefined) throw usageError('backup', 'FILE is missing');
    if (flags['accept-disk']) {
      this.#acceptDisk(resolveLocation(args.file), flags);
      return;
    }
    if (flags.follow) await reachOwnBucket(this.output, flags, args.file);
    applyBucketFlags(flags, args.file);
    const isPiped = isStandardOutput(args.file);
    if (flags.follow && isPiped) throw usageError('backup', '--follow needs a directory');
    if (flags.follow) {
      await this.#follow(resolveLocation(args.file), flags);
      return;
    }
    const stray = FOLLOW_FLAGS.find((name) => flags[name] !== undefined);
    if (stray !== undefined) throw usageError('backup', `--${stray} goes with --follow`);
    if (isPiped && this.output.isJson) {
      throw usageError('backup', 'the backup and --json cannot both use standard output');
    }
    const cluster = this.reachCluster(flags);
    const file = isPiped ? args.file : resolveLocation(args.file);
    const key = await writingKey(await keyOf(flags), flags, cluster.layout, file);
    if (!isPiped && !isBucketUrl(file)) await guardNewFile(this.output, file);
    const { interruption } = this;
    interruption.begin();
    const report = await this.step('taking a backup', async () => {
      return await takeBackup(cluster, {
        file,
        key,
        mayOverwrite: flags.overwrite,
        timeoutMs: flags.timeout,
        signal: interruption.signal,
        note: (text) => this.output.note(text),
      });
    }).finally(() => interruption.end());
    const client = await cluster.connect();
    await reportBackup(client, 'file');
    client.close();
    const { sizeBytes } = report;
    const size =
      sizeBytes < 1e6 ? `${Math.ceil(sizeBytes / 1e3)} kB` : `${(sizeBytes / 1e6).toFixed(1)} MB`;
    const summary = `${counted(report.keyCount, 'key')}, ${key ? 'encrypted, ' : ''}${size}`;
    if (isPiped) this.output.note(summary);
    else
      this.output.line(
        `${args.file}: ${summary}${/\.gz(?:\.age)?$/.test(file) ? ' before compression' : ''}`,
      );
    this.output.success({ ...report });
  }

  #acceptDisk(location: string, flags: DirectoryFlags): void {
    const { layout, features } = this.reachCluster(flags);
    const mountPoint = layout && storeMountPoint({ layout, features }, location, undefined);
    if (mountPoint === undefined)
      throw usageError('backup', `no archiver of this directory expects a disk for ${location}`);
    this.output.line(`the archiver no longer waits for a disk at ${mountPoint}`);
    this.output.success({ location, mountPoint });
  }

  async #forget(name: string | undefined, flags: FollowFlags): Promise<void> {
    const cluster = this.reachCluster(flags);
    if (!isRemote(cluster) && (await turnBackupOff(cluster, name)))
      this.output.note('the backup of this directory is off, and its archive stays as it is');
    const client = await cluster.connect();
    if (name !== undefined) {
      const { id, remaining } = await forgetArchive(client, name).finally(() => client.close());
      this.output.line(`the nodes have forgotten ${name}, unless its archiver reports again`);
      if (remaining.length === 0)
        this.output.note(
          advice`they still expect an archive; to run without one: ${omnikv`backup --no-archive`}`,
        );
      this.output.success({ forgotten: id, remaining });
      return;
    }
    await forgetAllArchives(client, flags.timeout).finally(() => client.close());
    this.output.line(
      'the nodes expect no archive, and keep no log for one, until an archiver runs',
    );
    this.output.success({ archive: null });
  }

  async #follow(directory: string, flags: FollowFlags): Promise<void> {
    const source =
      flags.members === undefined
        ? { location: withResolvedLinks(this.reachCluster(flags)) }
        : {
            enrolment: {
              ...(await this.#enrolmentOf(flags.members, flags)),
              name: archiverNameOf(directory),
            },
          };
    const layout = source.location?.layout;
    const isOwn = layout !== undefined && (await isOwnArchive({ layout, fileSystem }, directory));
    const stored = retentionOf((isOwn ? await backupSettingsOf(layout) : undefined) ?? {});
    const maxSize = flags['max-size'] ?? (flags['append-only'] ? 'none' : stored.maxBytes);
    const maxBytes = maxSize === 'none' ? Infinity : maxSize;
    const options: Parameters<typeof followArchive>[1] = {
      location: directory,
      key: await writingKey(await keyOf(flags), flags, layout, directory),
      intervalMs: flags.interval ?? stored.intervalMs,
      maxBytes,
      keepMs: flags.keep ?? stored.keepMs,
      isAppendOnly: flags['append-only'] ?? (maxBytes === Infinity && stored.isAppendOnly),
      isSupervised: detectSupervision(false).supervisor !== 'other',
      timeoutMs: flags.timeout,
      signal: this.interruption.signal,
      onEvent: (event) => renderArchiveEvent(this.output, event),
      // Only an opened archive is known to be omnikv's, and not a folder of the user's.
      onOpen: () => void (isBucketUrl(directory) || hidePath(this.output, directory)),
      onClusterError: 'enrolment' in source ? outageIfLockedOut : undefined,
    };
    if (!isBucketUrl(directory)) await guardArchive(directory);
    const logger = {
      info: (event: string) => this.output.note(CREDENTIAL_NOTES[event] ?? event),
      warn: (_event: string, fields = {}) =>
        options.onEvent({ kind: 'problem', message: Object.values(fields).join('; ') }),
    };
    this.interruption.begin();
    await withCredential({ ...source, logger, signal: options.signal }, (cluster, signal) =>
      followArchive(cluster, { ...options, signal }),
    ).finally(() => this.interruption.end());
    this.output.success({ directory });
  }

  /** As for `run --members`, the parents of the directory are not searched. */
  async #enrolmentOf(list: string, flags: FollowFlags) {
    checkDirectoryFlag(flags);
    const members = parseMemberList(list);
    const file = flags['token-file'];
    const token = await readToken('backup', file, () => {
      this.output.warn(`every user can read ${file ?? ''}; run chmod o-r on it`);
    });
    const directory = namedDirectory(flags);
    return { directory, features: CLUSTER_FEATURES, members, key: keyOfToken(token) };
  }
}
