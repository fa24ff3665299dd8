import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

import { string as stringArgument } from '@oclif/core/args';
import { boolean, string } from '@oclif/core/flags';
import { advice, omnikv, START_NEW_NODE } from '../core/base/advice/index.ts';
import { reachOwnBucket, readingKey } from '../features/backup/cli/directory-access.ts';
import { archiveRoleIn, warnOfOldArchive } from '../features/backup/cli/old-archive.ts';
import { shapeIn } from '../features/backup/cli/old-shape.ts';
import { BaseCommand } from '../cli/base/base-command.ts';
import { warnOfCluster } from '../cli/base/publish-guard.ts';
import { checkDirectoryFlag, namedDirectory } from '../cli/base/cluster-command.ts';
import { counted } from '../cli/terminal/counted.ts';
import { indexFlag } from '../cli/base/flags.ts';
import { keyFileFlag, keyOf } from '../features/backup/cli/key-file-flag.ts';
import { momentFlags, momentOf, type MomentFlags } from '../features/backup/cli/moment-flags.ts';
import { networkFlags } from '../features/hosts/cli/network-flags.ts';
import { networkOf } from '../features/hosts/cli/new-network.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { openRestoreSource, sourceEndToJson } from '../features/backup/cli/restore-source.ts';
import { noteAgeing } from '../features/backup/cli/render-ageing.ts';
import { noteMoment } from '../features/backup/cli/render-archive.ts';
import { notePredecessors } from '../features/backup/cli/render-predecessors.ts';
import {
  renderRestoredAccess,
  type RestoredAccess,
} from '../features/backup/cli/render-restored-access.ts';
import type { JsonObject } from '../cli/terminal/output.ts';
import { readSavedAuthority, restoreCluster } from '../features/backup/snapshots/index.ts';
import type { NodeSource, RestoreReport } from '../features/backup/snapshots/index.ts';
import { configuredLocation } from '../features/backup/cluster/archiver-record.ts';
import { DEFAULT_INIT_NODES, findCluster, supervisedAudienceOf } from '../core/cluster/index.ts';
import { ClusterLayout } from '../core/config/cluster-layout.ts';
import { nodeFileSystem } from '../core/base/platform/node/node-file-system.ts';
import { installedUnitAudience } from '../core/base/platform/supervisor.ts';
import { workingDirectory } from '../core/base/platform/surroundings.ts';
import { CLUSTER_FEATURES } from '../features/cluster.ts';

export default class Restore extends BaseCommand {
  static override summary = 'Create a new cluster from a backup or an archive.';
  static override description =
    'The cluster is created in this directory, or in --dir, and has an id of its own. It keeps ' +
    'the quota, and all its locks are free. TTLs are shortened by the age of the data, so keys ' +
    'that have expired since then do not come back. Other nodes must be invited again, and so ' +
    'must clients, unless you add --keep-clients. If a majority of the nodes is lost for good, ' +
    '--from reads the data directory of a stopped cluster, or of one of its nodes. Repeat it for ' +
    'copies from several hosts. The command uses the newest of these copies and the archive, which ' +
    'you must name if the cluster has one. Writes that only lost nodes had are lost. If exactly half of the members are ' +
    'lost, omnikv member abandon keeps the cluster and every write. The old cluster can keep ' +
    'running beside the new one, but with --keep-users, the same Redis clients could then reach ' +
    'both. To make the old nodes stop when they meet the new cluster, pass --keep-authority and ' +
    '--replace-cluster. They also stop if you pass --keep-authority, and --force replaces the ' +
    'directory of one of them.';
  static override examples = [
    '<%= config.bin %> restore monday.omnikv --dir copy',
    '<%= config.bin %> restore --from lost/data --dir rescued --nodes 3',
  ];
  static override args = {
    file: stringArgument({
      description: 'a backup or an archive, as a path or s3://BUCKET/PATH; - is standard input',
      ignoreStdin: true,
    }),
  };
  static override flags = {
    from: string({
      description: 'the data directory of a stopped cluster, alone or with an archive as FILE',
      helpValue: 'DIR',
      multiple: true,
      multipleNonGreedy: true,
    }),
    'skip-archive': boolean({
      description: "use --from alone, although the cluster's archive may have later writes",
      dependsOn: ['from'],
    }),
    ...momentFlags(),
    ...keyFileFlag(),
    nodes: indexFlag({
      description: 'how many nodes the new cluster gets (3, or with --force as many as here)',
    }),
    'keep-deadlines': boolean({ description: 'do not shorten TTLs by the age of the data' }),
    'keep-users': boolean({ description: 'keep the Redis users and their passwords' }),
    'keep-authority': string({
      description: 'keep the certificate authority from this copy of tls/; never after a theft',
      helpValue: 'DIR',
    }),
    'keep-clients': boolean({
      description: 'keep the client credentials of the replaced cluster; never after a theft',
    }),
    'replace-cluster': boolean({
      description: 'make the nodes of the old cluster stop when they meet the new one',
    }),
    force: boolean({
      description: "move a stopped cluster's data aside first, and keep its nodes' addresses",
    }),
    redis: boolean({ description: 'let start and stop also run a gateway for Redis clients' }),
    ...networkFlags(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Restore);
    checkDirectoryFlag(flags);
    const shape = shapeOf(flags);
    checkSources(args.file, flags);
    // The directory may be the one that --force moves aside, so it is read first.
    const authority = savedAuthority(flags['keep-authority'], flags);
    const kept = {
      keepsUsers: flags['keep-users'],
      keepsClients: flags['keep-clients'],
      keepsAuthority: authority !== undefined,
    };
    const key = readingKey(await keyOf(flags, this.output), flags);
    await reachOwnBucket(this.output, flags, args.file);
    const moment = await momentOf('restore', args.file, flags);
    const layout = new ClusterLayout({
      directory: namedDirectory(flags),
      fileSystem: nodeFileSystem,
    });
    const supervised = supervisorOf(layout.directory);
    this.output.findSupervised = () => supervised;
    const isAwaited = existsSync(layout.foundingFile);
    const from = flags.from?.map(pathOf);
    const report = await this.step('restoring', async () => {
      const sources = { file: args.file, from, moment, key, skipsArchive: flags['skip-archive'] };
      const opened = await openRestoreSource(
        { ...sources, ...kept, clusterId: flags.cluster },
        this.output,
      );
      const { source, node, archived, users, grants, ends, latestAuthority } = opened;
      const archiveRole = flags.force
        ? await archiveRoleIn(layout.directory, CLUSTER_FEATURES)
        : undefined;
      this.interruption.begin();
      const made = await restoreCluster({
        features: CLUSTER_FEATURES,
        source,
        directory: layout.directory,
        ...shape,
        hasRedis: flags.redis,
        mode: flags.force ? 'replace' : 'new',
        signal: this.interruption.signal,
        keepsDeadlines: flags['keep-deadlines'],
        users: kept.keepsUsers ? users : undefined,
        grants: kept.keepsClients ? grants : undefined,
        authority,
        latestAuthority,
        archiveRole,
        replacesSource: flags['replace-cluster'],
      }).finally(() => {
        this.interruption.end();
        source.close();
      });
      return { made, node, holders: { users, grants }, archived, ends };
    });
    const { authorityMatch, droppedNext } = report.made;
    await this.#noteOldArchive(report.made, layout);
    const access = { ...kept, ...report.holders, authorityMatch, droppedNext };
    const fields = report.archived && noteMoment(this.output, report.archived);
    const shown = this.#show(report.made, report.node, access, isAwaited);
    await warnOfCluster(this.output, report.made.directory);
    this.output.success({ ...shown, ...fields, sources: report.ends.map(sourceEndToJson) });
  }

  async #noteOldArchive(report: RestoreReport, layout: ClusterLayout): Promise<void> {
    const location = await configuredLocation({ layout, fileSystem: nodeFileSystem });
    if (report.movedTo === undefined || location === undefined) return;
    if (!report.inheritsArchive) warnOfOldArchive(this.output, location);
    else if (report.predecessors.length === 0)
      this.output.note(`its backup will continue in ${location}/${report.clusterId}`);
  }

  #show(
    report: RestoreReport,
    node: NodeSource | undefined,
    access: RestoredAccess,
    isAwaited: boolean,
  ): JsonObject {
    const { movedTo, pids, directory, state } = report;
    const { undecidedCount, path: from, members, seenPids = [] } = node ?? {};
    const seenMembers = members?.filter((pid) => seenPids.includes(pid));
    this.output.line(`a cluster of ${counted(pids.length, 'node')} in ${directory}`);
    if (from !== undefined) {
      this.output.note(`it has the data of ${from}; writes that this node never had are lost`);
    }
    if (members !== undefined) {
      this.output.note(
        `the data of ${seenMembers?.length} of ${counted(members.length, 'member')} was compared`,
      );
    }
    if (undecidedCount !== undefined && undecidedCount > 0) {
      this.output.note(
        `its last ${counted(undecidedCount, 'entry', 'entries')} may be of writes that were never acknowledged`,
      );
    }
    noteAgeing(this.output, state, 'will be removed when the cluster starts');
    if (state.droppedTicketCount > 0) {
      const dropped = counted(state.droppedTicketCount, 'holder or waiter', 'holders and waiters');
      this.output.note(`all locks are free: the restore dropped ${dropped}`);
    }
    if (!report.hasUniqueVersions) {
      this.output.warn(
        "this machine's clock seems wrong, so another restore of the same data may reuse this cluster's versions",
      );
    }
    const accessFields = renderRestoredAccess(this.output, access, state.oldAccess);
    notePredecessors(this.output, report);
    if (movedTo !== undefined) this.output.note(`the old data is in ${movedTo}`);
    this.#noteNextSteps(report, isAwaited, access.keepsClients && access.grants.length > 0);
    return {
      directory,
      clusterId: report.clusterId,
      pids,
      movedTo: movedTo ?? null,
      undecidedCount: undecidedCount ?? null,
      from: from ?? null,
      oldMembers: members ?? null,
      comparedMembers: seenMembers ?? null,
      agedByMs: state.ageing.ageMs,
      expiringKeyCount: state.expiringKeyCount,
      expiredKeyCount: state.overdueKeyCount,
      droppedTicketCount: state.droppedTicketCount,
      predecessors: report.predecessors.map(({ clusterId }) => clusterId),
      ...accessFields,
    };
  }

  #noteNextSteps(
    { lacksGateway }: { readonly lacksGateway: boolean },
    isAwaited: boolean,
    hasKeptClients: boolean,
  ): void {
    const { output } = this;
    // The Redis clients may well use gateways on other hosts, which follow by themselves.
    const need = hasKeptClients
      ? 'this directory has no Redis gateway; if clients used one here,'
      : 'Redis clients need a gateway:';
    if (lacksGateway && !isAwaited)
      output.note(advice`${need} add one, which keeps the data: ${omnikv`init --redis`}`);
    if (output.isJson) return;
    if (isAwaited) output.note('omnikv run --members now starts this node');
    // The node's pod starts when its StatefulSet is scaled up again, which is not the next step.
    else if (output.audience.supervisor !== 'kubernetes')
      output.note(advice`next: ${START_NEW_NODE}`);
  }
}

/** Call this before the restore, which moves the old node's files aside. */
function supervisorOf(directory: string) {
  try {
    const cluster = findCluster({
      features: CLUSTER_FEATURES,
      directory,
      workingDirectory: directory,
    });
    return supervisedAudienceOf(cluster) ?? installedUnitAudience(directory);
  } catch {
    // The directory holds no cluster yet, or the restore itself reports what is wrong with it.
    return installedUnitAudience(directory);
  }
}

/** Call this before the restore, which moves the old nodes' settings aside. */
function shapeOf(
  flags: Parameters<typeof networkOf>[0] & {
    readonly dir?: string | undefined;
    readonly force: boolean;
    readonly nodes?: number | undefined;
  },
) {
  const old = flags.force ? shapeIn(pathOf(flags.dir ?? ''), CLUSTER_FEATURES) : {};
  return {
    nodeCount: flags.nodes ?? old.nodeCount ?? DEFAULT_INIT_NODES,
    network: networkOf(flags) ?? old.network,
  };
}

function pathOf(path: string): string {
  return resolve(workingDirectory(), path);
}

function checkSources(
  file: string | undefined,
  flags: MomentFlags & { readonly from?: readonly string[] | undefined },
): void {
  const { from } = flags;
  if (file === undefined && from === undefined)
    throw usageError('restore', 'restore needs a FILE, or --from and the data of a node');
  if (file === '' || from?.includes('') === true)
    throw usageError('restore', 'the name of what to restore is empty');
  if (file === '-' && process.stdin.isTTY)
    throw usageError('restore', 'a backup is not read from a terminal: name a file, or pipe it in');
  const earlier = (['at', 'before', 'history'] as const).find((name) => flags[name] !== undefined);
  if (file !== undefined && from !== undefined && earlier !== undefined)
    throw usageError('restore', `--from takes the newest data, so it excludes --${earlier}`);
}

function savedAuthority(
  saved: string | undefined,
  flags: Readonly<Record<'replace-cluster' | 'keep-clients', boolean>>,
) {
  if (saved === '') throw usageError('restore', '--keep-authority is empty');
  if (saved !== undefined) return readSavedAuthority(pathOf(saved));
  if (flags['keep-clients']) {
    const reason = 'because the clients trust no other authority';
    throw usageError('restore', `--keep-clients needs --keep-authority, ${reason}`);
  }
  if (!flags['replace-cluster']) return undefined;
  const message =
    '--replace-cluster needs --keep-authority, because the old nodes trust no other authority';
  throw usageError('restore', message);
}
