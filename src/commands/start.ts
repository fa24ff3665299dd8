import { boolean } from '@oclif/core/flags';
import type { InferredFlags } from '@oclif/core/interfaces';
import {
  ClusterCommand,
  describeWork,
  namedDirectory,
  nodesArgument,
  type DirectoryFlags,
} from '../cli/base/cluster-command.ts';
import {
  featureFlags,
  type CompanionStart,
  type ForegroundCompanion,
  type ReportStop,
  type StartSteps,
} from '../cli/extension/command-feature.ts';
import { startTimeoutFlag } from '../cli/base/flags.ts';
import {
  companionsOf,
  describeCompanions,
  chooseProcesses,
  namedProcesses,
  together,
} from '../cli/extension/companions.ts';
import { warnOfCluster } from '../cli/base/publish-guard.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { noteNoneDown, renderStart } from '../cli/views/render-report.ts';
import { allPids } from '../core/admin/index.ts';
import { advice, omnikv, stopNodes } from '../core/base/advice/index.ts';
import { OmnikvError } from '../core/base/errors.ts';
import { placeAt } from '../core/cluster/directory/find-cluster.ts';
import {
  awaitOrphans,
  initIfEmpty,
  runInForeground,
  startNodes,
  type LocalCluster,
  type StartReport,
} from '../core/cluster/index.ts';
import { CLUSTER_FEATURES } from '../features/cluster.ts';
import { COMMAND_FEATURES } from '../features/commands.ts';

type Flags = InferredFlags<typeof Start.flags> & DirectoryFlags;

const COMPANIONS = companionsOf(COMMAND_FEATURES);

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
      others: describeCompanions(COMPANIONS),
    }),
  };
  static override flags = {
    wait: boolean({ description: 'wait until a leader serves', default: true, allowNo: true }),
    foreground: boolean({ description: 'keep the nodes as children, until Ctrl-C or SIGTERM' }),
    ...featureFlags(COMMAND_FEATURES, 'start'),
    timeout: startTimeoutFlag(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Start);
    if (flags.foreground && !flags.wait)
      throw usageError('start', '--foreground and --no-wait exclude each other');
    const { steps, choice, companions } = await this.#plan(args.nodes, flags);
    if (!choice.hasNodes) {
      await this.#startWithoutNodes(companions, flags);
      return;
    }
    const isNew = args.nodes === undefined && !flags.foreground && (await this.#makeFirst(flags));
    const cluster = this.findCluster(flags);
    for (const step of steps) step.requireNames?.(cluster);
    await awaitOrphans(cluster);
    const pids = await this.selectNodes(cluster, { selectors: choice.selectors, fallback: 'down' });
    await this.noteFailures(cluster, pids);
    for (const step of steps) step.beforeNodes?.(cluster, pids);
    if (flags.foreground) {
      await this.#foreground(cluster, pids, companions, flags);
      return;
    }
    const failBefore = (rest: readonly CompanionStart[]) => async (error: unknown) => {
      for (const companion of rest) await companion.afterFailure(cluster, error);
      throw error;
    };
    const report = await this.#startNodes(cluster, pids, steps, flags).catch(
      failBefore(companions),
    );
    const started = [];
    for (const [at, companion] of companions.entries()) {
      const starting = companion.afterNodes(cluster, report.leader !== undefined);
      started.push(await starting.catch(failBefore(companions.slice(at + 1))));
    }
    const { render, failure } = together(started);
    renderStart(this.output, report, render, failure);
    if (report.nodes.some(({ outcome }) => outcome === 'started')) this.#noteNextSteps(isNew);
  }

  /** Lets the features check their flags, and decides which processes start. */
  async #plan(nodes: readonly string[] | undefined, flags: Flags) {
    const place = placeAt(namedDirectory(flags), CLUSTER_FEATURES);
    for (const feature of COMMAND_FEATURES) await feature.beforeStart?.(place);
    const context = {
      ...this.contextOf(flags),
      timeoutMs: flags.timeout,
      waits: flags.wait,
      isForeground: flags.foreground,
    };
    const steps: (StartSteps & { readonly word: string | undefined })[] = [];
    for (const { start, companion } of COMMAND_FEATURES)
      steps.push({ ...(await start?.begin(flags, context)), word: companion?.word });
    const turnedOn = steps.flatMap(({ turnsOn, word }) => (turnsOn && word ? word : []));
    const named = flags.foreground ? nodes : namedProcesses(COMPANIONS, context, nodes, turnedOn);
    const choice = chooseProcesses(COMPANIONS, context, named, turnedOn);
    const companions: CompanionStart[] = [];
    for (const { plan, word } of steps) if (plan) companions.push(await plan(choice.of(word)));
    return { steps, choice, companions };
  }

  async #startWithoutNodes(companions: readonly CompanionStart[], flags: Flags): Promise<void> {
    const error = companions.findLast(({ foregroundError }) => foregroundError)?.foregroundError;
    if (flags.foreground && error !== undefined) throw error;
    const json = {};
    for (const companion of companions) Object.assign(json, await companion.withoutNodes());
    this.output.success(json);
  }

  async #startNodes(
    cluster: LocalCluster,
    pids: readonly number[],
    steps: readonly StartSteps[],
    flags: Flags,
  ): Promise<StartReport> {
    const report = await this.step(describeWork('starting', pids), async (onStep) => {
      const readiness = flags.wait ? 'leader' : 'none';
      const options = { readiness, timeoutMs: flags.timeout, onStep } as const;
      return await startNodes(cluster, { ...options, pids }).catch(async (error: unknown) => {
        for (const step of steps) {
          const pid = await step.findSubstitute?.(cluster);
          if (pid !== undefined) return await startNodes(cluster, { ...options, pids: [pid] });
        }
        throw error;
      });
    });
    if (pids.length === 0) noteNoneDown(this.output, cluster);
    return report;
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
    companions: readonly CompanionStart[],
    flags: Flags,
  ): Promise<void> {
    const running: ForegroundCompanion[] = [];
    for (const companion of companions) running.push(await companion.inForeground(cluster));
    const reports: (ReportStop | undefined)[] = [];
    // A signal stops the foreground nodes, which is the normal way for this command to exit.
    this.interruption.begin();
    await runInForeground(cluster, {
      pids,
      timeoutMs: flags.timeout,
      signal: this.interruption.signal,
      onStep: (step) => this.output.note(step),
      onReady: (report) => {
        renderStart(this.output, report, together(running).render);
        for (const companion of running) companion.onReady?.();
      },
      beforeStop: async () => {
        for (const companion of running) reports.push(await companion.stop());
      },
      afterStop: async (report) => {
        const isWholeCluster = report.nodes.length === allPids(cluster).length;
        for (const reportStop of reports) await reportStop?.({ report, isWholeCluster });
      },
    });
    this.interruption.end();
  }
}
