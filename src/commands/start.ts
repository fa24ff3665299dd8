import { setTimeout as sleep } from 'node:timers/promises';

import { boolean, string } from '@oclif/core/flags';
import type { InferredFlags } from '@oclif/core/interfaces';
import { advice, omnikv, stopNodes } from '../core/base/advice/index.ts';
import {
  ensureArchiver,
  stopChosenArchiver,
  type ArchiverStart,
  type ReportArchive,
} from '../features/backup/cli/archiver.ts';
import { backupFlags, backupOfFlags } from '../features/backup/cli/backup-flags.ts';
import {
  ClusterCommand,
  describeWork,
  nodesArgument,
  type DirectoryFlags,
  namedDirectory,
} from '../cli/base/cluster-command.ts';
import { ignoreSuccessorFlag, startTimeoutFlag } from '../cli/base/flags.ts';
import { clusterModeFlag, noPasswordFlag } from '../features/redis/cli/gateway-flags.ts';
import {
  preparePort,
  requireNoUsers,
  storesNoPassword,
  wantedPortOf,
} from '../features/redis/cli/gateway-port.ts';
import { noteNoneDown, renderStart } from '../cli/views/render-report.ts';
import { warnOfCluster } from '../cli/base/publish-guard.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { errorIdOf, EXIT, OmnikvError, reasonOf } from '../core/base/errors.ts';
import { allPids, nodesThatAre } from '../core/admin/index.ts';
import {
  awaitOrphans,
  initIfEmpty,
  NodesFailedError,
  runInForeground,
  startNodes,
  type Cluster,
  type LocalCluster,
  type StartReport,
} from '../core/cluster/index.ts';
import { requireBackupNames } from '../features/backup/cluster/backup-files.ts';
import { requireGatewayNames } from '../features/redis/cluster/gateway-files.ts';
import { completeRescue } from '../features/backup/rescue/rescue-hold.ts';
import { findArchiver } from '../features/backup/cluster/archiver-record.ts';
import { ignoreSuccessor } from '../features/backup/cluster/ignore-successor.ts';
import { rejoinIfPassedOver } from '../features/hosts/cluster/join-cluster.ts';
import { stopGateway, type StartedGateway } from '../features/redis/cluster/gateway-process.ts';
import { renderGatewayStart, startChosenGateway } from '../features/redis/cli/redis-gateway.ts';
import { CLUSTER_FEATURES } from '../features/cluster.ts';
import { placeAt } from '../core/cluster/directory/find-cluster.ts';

type Flags = InferredFlags<typeof Start.flags> & DirectoryFlags;

/** How long a stop in the foreground waits for an archiver that is still being started. */
const ARCHIVER_START_MS = 2_000;

export default class Start extends ClusterCommand {
  static override summary = 'Start the nodes that are down; wait until a leader serves.';
  static override description =
    'In an empty working directory it first creates a cluster of three nodes, unless --dir, ' +
    'OMNIKV_DIR, --foreground or NODES is given. Files whose names begin with a dot do ' +
    'not count. The nodes keep running after the command exits and the terminal closes; with --foreground ' +
    'they stop when the command does. If config/redis.toml exists, it also starts the Redis gateway, and if config/backup.toml does, the archiver. ' +
    'If a node cannot start, or the archiver cannot work, the command starts all the rest, and then fails.';
  static override examples = [
    '<%= config.bin %> start',
    '<%= config.bin %> start 2 --no-wait',
    '<%= config.bin %> start --foreground',
  ];
  static override args = {
    nodes: nodesArgument({
      isRequired: false,
      meaning: 'which nodes (down)',
      offersCompanions: true,
    }),
  };
  static override flags = {
    wait: boolean({ description: 'wait until a leader serves', default: true, allowNo: true }),
    foreground: boolean({ description: 'keep the nodes as children, until Ctrl-C or SIGTERM' }),
    redis: string({
      helpValue: 'PORT|HOST:PORT',
      description:
        'from now on, serve Redis clients here, with a password; HOST defaults to 127.0.0.1',
    }),
    'no-password': noPasswordFlag(['redis']),
    'cluster-mode': clusterModeFlag(['redis']),
    ...backupFlags(),
    'ignore-successor': ignoreSuccessorFlag(),
    timeout: startTimeoutFlag(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Start);
    if (flags.foreground && !flags.wait)
      throw usageError('start', '--foreground and --no-wait exclude each other');
    await completeRescue(placeAt(namedDirectory(flags), CLUSTER_FEATURES));
    const wanted = flags.redis === undefined ? undefined : wantedPortOf(flags);
    const named = flags.foreground
      ? args.nodes
      : this.namedProcesses(args.nodes, flags, flags.redis);
    const chosen = this.chooseProcesses(named, flags);
    const choice = flags.redis === undefined ? chosen : ({ ...chosen, gateway: 'named' } as const);
    const startGateway = async () => {
      const directory = this.findGatewayDirectory(flags);
      const isOpen = wanted
        ? flags['no-password']
        : choice.gateway !== 'no' && storesNoPassword(directory);
      if (isOpen && flags.wait && !flags.foreground) await requireNoUsers(this.reachCluster(flags));
      const howToConnect = wanted && (await preparePort(directory, wanted));
      const options = { timeoutMs: flags.timeout, isForeground: flags.foreground };
      const started = await startChosenGateway(directory, choice, options);
      return started && { ...started, howToConnect };
    };
    const archiver = {
      flags: await backupOfFlags(flags),
      isNamed: choice.archiver === 'named',
      hasLeader: flags.wait,
      timeoutMs: flags.timeout,
    };
    if (!choice.hasNodes) {
      await this.#startWithoutNodes(flags, startGateway, archiver);
      return;
    }
    const isNew = args.nodes === undefined && !flags.foreground && (await this.#makeFirst(flags));
    const cluster = this.findCluster(flags);
    const pids = await this.#prepareNodes(cluster, choice.selectors, flags);
    if (flags.foreground) {
      await this.#foreground(cluster, pids, await startGateway(), archiver);
      return;
    }
    const failed = async (error: unknown): Promise<never> => {
      // Nodes may be running, and may serve as soon as other hosts have started.
      await this.#tryArchiver(cluster, { ...archiver, hasLeader: false });
      throw error;
    };
    const report = await this.#startNodes(cluster, pids, flags).catch((error: unknown) =>
      this.#tryGateway(cluster, error, startGateway).then(() => failed(error)),
    );
    const gateway = await this.#beside('the Redis gateway is not', startGateway()).catch(failed);
    const hasLeader = report.leader !== undefined;
    const starting = ensureArchiver(this.output, cluster, { ...archiver, hasLeader });
    const { render, failure } = await this.#beside('that backup is not', starting);
    const more = () => ({ ...renderGatewayStart(this.output, gateway), ...render() });
    renderStart(this.output, report, more, failure);
    if (report.nodes.some(({ outcome }) => outcome === 'started')) this.#noteNextSteps(isNew);
  }

  /** Returns the nodes to start. A gateway or a backup whose names are taken is refused before they do. */
  async #prepareNodes(
    cluster: LocalCluster,
    selectors: readonly string[],
    flags: Flags,
  ): Promise<readonly number[]> {
    if (flags.redis !== undefined) requireGatewayNames(cluster);
    if (flags.backup !== undefined) requireBackupNames(cluster);
    await awaitOrphans(cluster);
    const pids = await this.selectNodes(cluster, { selectors, fallback: 'down' });
    await this.noteFailures(cluster, pids);
    ignoreSuccessor(cluster, pids, flags['ignore-successor']);
    return pids;
  }

  async #startWithoutNodes(
    flags: Flags,
    startGateway: () => Promise<StartedGateway | undefined>,
    archiver: ArchiverStart,
  ): Promise<void> {
    const isWanted = archiver.isNamed === true || archiver.flags !== undefined;
    if (flags.foreground && isWanted)
      throw usageError('backup', 'for the foreground, use --follow');
    if (flags.foreground) throw usageError('redis', 'for the foreground, use omnikv redis');
    const gateway = renderGatewayStart(this.output, await startGateway());
    const ensured =
      isWanted && (await ensureArchiver(this.output, this.findCluster(flags), archiver));
    this.output.success({ ...gateway, ...(ensured && ensured.render()) });
  }

  async #startNodes(
    cluster: LocalCluster,
    pids: readonly number[],
    flags: Flags,
  ): Promise<StartReport> {
    const report = await this.step(describeWork('starting', pids), async (onStep) => {
      const readiness = flags.wait ? 'leader' : 'none';
      const options = { readiness, timeoutMs: flags.timeout, onStep } as const;
      return await startNodes(cluster, { ...options, pids }).catch(async (error: unknown) => {
        const joined = await rejoinIfPassedOver(cluster);
        if (joined?.pid === undefined) throw error;
        this.output.note(
          `a later node entered first, so this one joined again, as node ${joined.pid}`,
        );
        return await startNodes(cluster, { ...options, pids: [joined.pid] });
      });
    });
    if (pids.length === 0) noteNoneDown(this.output, cluster);
    return report;
  }

  /** If a process beside the nodes fails to start, this says that the nodes have started. */
  #beside<Result>(problem: string, starting: Promise<Result>): Promise<Result> {
    return starting.catch((error: unknown) => {
      this.output.note(`the nodes are running, but ${problem}`);
      throw error;
    });
  }

  /** Starts the gateway after a node has failed, if other nodes may serve. Never rejects. */
  async #tryGateway(
    cluster: LocalCluster,
    failure: unknown,
    startGateway: () => Promise<StartedGateway | undefined>,
  ): Promise<void> {
    // Any other error has rejected the command as a whole, such as for another user's cluster.
    if (!(failure instanceof NodesFailedError) && errorIdOf(failure) !== 'OMNIKV_START_TIMEOUT')
      return;
    const running = await nodesThatAre(cluster, 'running', 'starting').catch(() => []);
    // Other hosts still serve after a failure of this disk, but not a node that was removed or retired.
    const { exit } = failure as OmnikvError;
    const isDiskFault = exit === EXIT.corrupt || exit === EXIT.ioError;
    try {
      if (running.length === 0 && !(isDiskFault && cluster.network.remotePids.length > 0)) return;
      renderGatewayStart(this.output, await startGateway());
    } catch (error) {
      this.output.note(`the Redis gateway did not start either: ${reasonOf(error)}`);
    }
  }

  /** Never rejects, because the nodes decide how the command ends. */
  async #tryArchiver(cluster: Cluster, archiver: ArchiverStart): Promise<void> {
    await ensureArchiver(this.output, cluster, { ...archiver, onlyWarns: true }).then(
      ({ render }) => render(),
      (error: unknown) => this.output.warn(`the backup has a problem: ${reasonOf(error)}`),
    );
  }

  #noteNextSteps(isNew: boolean): void {
    if (this.output.isJson) return;
    this.output.note(advice`next: ${isNew ? omnikv`put name alice` : omnikv`status`}`);
    this.output.note(
      advice`the nodes keep running when this terminal closes; to stop them: ${stopNodes()}`,
    );
  }

  /**
   * Creates a cluster in an empty working directory, and returns whether it did. A directory that
   * the user names must already hold a cluster, because it may be empty only while its disk is not
   * mounted.
   */
  async #makeFirst(flags: DirectoryFlags): Promise<boolean> {
    if (flags.dir !== undefined || process.env.OMNIKV_DIR !== undefined) return false;
    try {
      this.findCluster(flags);
      return false;
    } catch (error) {
      if (!(error instanceof OmnikvError) || error.code !== 'OMNIKV_NOT_A_CLUSTER') throw error;
    }
    const made = await initIfEmpty(namedDirectory(flags), CLUSTER_FEATURES);
    if (made === undefined) {
      const message =
        'there is no cluster here, and the directory is not empty, so start makes none';
      throw new OmnikvError('OMNIKV_NOT_A_CLUSTER', message, {
        suggestions: [omnikv`init`, omnikv`clusters`],
      });
    }
    const text = `this directory was empty: made a cluster of ${made.pids.length} nodes in it`;
    if (this.output.isJson) this.output.note(text);
    else this.output.prose(text);
    await warnOfCluster(this.output, made.directory);
    return true;
  }

  async #foreground(
    cluster: LocalCluster,
    pids: readonly number[],
    gateway: StartedGateway | undefined,
    archiver: ArchiverStart,
  ): Promise<void> {
    // A signal stops the foreground nodes, which is the normal way for this command to exit.
    this.interruption.begin();
    const ownsArchiver = (await findArchiver(cluster)) === undefined;
    let archiving: Promise<void> | undefined;
    let reportArchive: ReportArchive | undefined;
    const stopCompanions = async () => {
      if (gateway?.outcome === 'started') await stopGateway(cluster);
      // A trial on a dead mount must not delay the nodes (Y64). A late archiver exits with this process.
      await Promise.race([archiving, sleep(ARCHIVER_START_MS, undefined, { ref: false })]);
      if (ownsArchiver) reportArchive = await stopChosenArchiver(this.output, cluster, 'implied');
    };
    await runInForeground(cluster, {
      pids,
      timeoutMs: archiver.timeoutMs,
      signal: this.interruption.signal,
      onStep: (step) => this.output.note(step),
      onReady: (report) => {
        renderStart(this.output, report, () => renderGatewayStart(this.output, gateway));
        const start = { ...archiver, isForeground: ownsArchiver, hasLeader: false };
        archiving = this.#tryArchiver(cluster, start);
      },
      beforeStop: stopCompanions,
      afterStop: async (report) => {
        await reportArchive?.({
          report,
          isWholeCluster: report.nodes.length === allPids(cluster).length,
        });
      },
    });
    this.interruption.end();
  }
}
