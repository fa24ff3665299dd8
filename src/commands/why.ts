import { hostname } from 'node:os';

import { boolean } from '@oclif/core/flags';
import { advice, elsewhere, omnikv } from '../core/base/advice/index.js';
import { ClusterCommand } from '../cli/base/cluster-command.js';
import { AGO_INDENT, renderPast } from '../cli/views/event-lines.js';
import { timeoutFlag } from '../cli/base/flags.js';
import { stepsInsteadOfRestore } from '../cli/views/lost-half.js';
import {
  chooseArchive,
  stepsForDamagedNodes,
  stepsForLostHosts,
  type KnownArchive,
} from '../cli/views/lost-hosts.js';
import { renderSteps, type RenderedStep } from '../cli/views/recovery-steps.js';
import { openPastEvents } from '../cli/views/read-past-events.js';
import { whyLeaderCommandToJson, whyLines, whyToJson } from '../cli/views/render-why.js';
import { whyError } from '../cli/views/why-error.js';
import {
  explainCluster,
  pastEventToJson,
  type ClusterExplanation,
} from '../core/management/admin/index.js';
import {
  dataDirectoryOf,
  isRemote,
  type Cluster,
  type ReachedCluster,
} from '../core/management/cluster/index.js';
import type { TcpEndpoint } from '../core/base/endpoint.js';
import { printable } from '../core/base/text.js';
import { readBackupsFile } from '../core/io/config/backups-file.js';
import { loadNodeConfig } from '../core/io/config/node-config.js';
import { defaultListen } from '../core/io/founding/index.js';
import { isArchive } from '../core/tools/archive/index.js';
import { isBucketUrl } from '../core/tools/object-store/index.js';

const SHOWN_PAST = 6;

export default class Why extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = 'Explain why the leader leads, or why nothing is decided.';
  static override description =
    'If there is a leader, the command shows which nodes follow it, and what keeps the others ' +
    'from taking over. If the cluster is stuck, it shows the missing nodes and links, the ' +
    'addresses that were dialled, and the smallest remedies, as commands. It then lists the ' +
    'recent events in the logs of the nodes: crashes, pauses, cuts, new leaders, and how long no ' +
    'client could write. If hosts may be lost, it prints the commands that replace or abandon ' +
    'them, or restore the cluster. The exit status is 0 if a leader serves, 3 if full or stalled ' +
    'disks block writes, and 69 if no node leads with a quorum.';
  static override examples = ['<%= config.bin %> why', '<%= config.bin %> why --json'];
  static override flags = {
    all: boolean({ description: 'show all events in the logs of the nodes' }),
    timeout: timeoutFlag(),
    // Set by the deprecated name `why leader`.
    'as-leader': boolean({ hidden: true }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Why);
    const cluster = this.reachCluster(flags);
    const why = await this.step('asking the nodes', async () => {
      return await explainCluster(cluster, { timeoutMs: flags.timeout });
    });
    const readPast = await openPastEvents(cluster, flags.all ? Infinity : undefined);
    const past = readPast();
    const { audience } = this.output;
    const shownCount = flags.all ? Infinity : SHOWN_PAST;
    for (const line of whyLines(why, audience)) {
      if (typeof line === 'string') this.output.prose(line, '    ');
      else this.output.line(line.command);
    }
    for (const line of renderPast(past, shownCount)) this.output.prose(line, AGO_INDENT);
    const lately = past.events.slice(-shownCount).map(pastEventToJson);
    if (lately.some(({ kind }) => kind === 'flushed')) this.#adviseOnFlush(why);
    const answer = (flags['as-leader'] ? whyLeaderCommandToJson : whyToJson)(why, audience);
    const recovery = this.#adviseOnLostHosts(why, cluster);
    this.conclude({ ...answer, lately, recovery }, whyError(why, dataDirectoryOf(cluster)));
  }

  #adviseOnFlush({ archive }: ClusterExplanation): void {
    const { output } = this;
    output.line('');
    if (archive === null || archive === undefined || archive.isInherited) {
      output.prose(
        advice`${omnikv`undo ARCHIVE`} takes a flush back if the cluster has an archive. Without one, ${omnikv`import FILE --replace`} goes back to a backup file.`,
      );
      return;
    }
    const { path = 'ARCHIVE', host = hostname(), isEncrypted = false } = archive.location ?? {};
    // Only the archiver's host is known to have a bucket's credentials and the key file.
    const where = host === hostname() ? '' : ` on ${host}`;
    const command = omnikv`undo ${path} ${isEncrypted ? ['--key-file', 'FILE'] : []}`;
    output.prose(printable(`If that flush was a mistake, take it back${where}:`));
    output.line(printable(`  ${output.advise(where === '' ? command : elsewhere(command))}`));
  }

  #adviseOnLostHosts(why: ClusterExplanation, cluster: ReachedCluster): readonly RenderedStep[] {
    const { output } = this;
    // The hosts of a retired cluster are not lost, and another restore would create a third cluster.
    if (why.deadNodes?.some(({ failure }) => failure?.code === 'OMNIKV_CLUSTER_REPLACED'))
      return [];
    const local = isRemote(cluster) ? undefined : cluster;
    const remedies =
      stepsInsteadOfRestore(why) ??
      stepsForLostHosts(why, {
        directory: local?.layout.directory,
        listenOf: (pid, address) => (local && listenOf(local, pid)) ?? defaultListen(address),
        archive: local && findArchive(why, local),
      });
    const steps = renderSteps([...stepsForDamagedNodes(why), ...remedies], output.audience);
    for (const { text, commands = [] } of steps) {
      output.line('');
      output.prose(printable(text));
      // A wrapped command could not be pasted.
      for (const command of commands) output.line(`  ${command}`);
    }
    return steps;
  }
}

/** A stopped node reports nothing, but its file says whether an archiver has ever reported to it. */
function findArchive(
  { archive }: ClusterExplanation,
  { fileSystem, layout, pids }: Cluster,
): KnownArchive | undefined {
  if (archive === null) return undefined;
  const files = pids.map((pid) => readBackupsFile(fileSystem, layout.backupTimesFile(pid)));
  const stored = files.flatMap(({ archives }) => archives);
  const isStored = stored.some((each) => (each.location ?? each.archive) !== undefined);
  if (archive?.isInherited !== false && !isStored) return undefined;
  const nowMs = Date.now();
  const reports = archive?.archives?.length
    ? archive.archives
    : stored.map((each) => ({
        ...each,
        ageMs: each.archive === undefined ? null : nowMs - each.archive,
      }));
  return chooseArchive(
    reports,
    ({ path, host }) => isBucketUrl(path) || (host === hostname() && isArchive(path)),
  );
}

function listenOf({ fileSystem, layout }: Cluster, pid: number): TcpEndpoint | undefined {
  try {
    return loadNodeConfig({ fileSystem, layout, pid }).network?.listen;
  } catch {
    // The node is on another host, or its file is damaged.
    return undefined;
  }
}
