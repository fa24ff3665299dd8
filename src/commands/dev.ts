import { once } from 'node:events';
import { resolve } from 'node:path';

import { string as stringArgument } from '@oclif/core/args';
import { boolean, integer, string } from '@oclif/core/flags';
import { BaseCommand } from '../cli/base/base-command.ts';
import { warnOfCluster } from '../cli/base/publish-guard.ts';
import { byDefault, durationFlag } from '../cli/base/flags.ts';
import { clusterModeFlag } from '../features/redis/cli/gateway-flags.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { FatalInterrupt } from '../cli/job/fatal-interrupt.ts';
import type { ProcessEnd } from '../cli/job/supervised-job.ts';
import type { BackgroundChaos } from '../lab/cli/background-chaos.ts';
import { mixOf } from '../lab/cli/chaos-mix.ts';
import { drawSeed, seedFlag } from '../lab/cli/seeds.ts';
import { counted } from '../cli/terminal/counted.ts';
import { Output } from '../cli/terminal/output.ts';
import { advice, omnikv } from '../core/base/advice/index.ts';
import { OmnikvError } from '../core/base/errors.ts';
import {
  DEFAULT_START_TIMEOUT_MS,
  MAX_INIT_NODES,
  SHUTDOWN_GRACE_MS,
} from '../core/base/limits.ts';
import {
  CHAOS_NODES,
  forgetOtherClusters,
  otherRedisVariables,
  variablesOf,
  withDevServer,
  type DevServer,
} from '../lab/development/index.ts';
import { DEFAULT_REDIS_PORT } from '../features/redis/cluster/redis-config.ts';
import { workingDirectory } from '../core/base/platform/surroundings.ts';
import { homeOf } from '../core/cluster/index.ts';
import { redisFilesNote } from '../features/redis/cluster/redis-files.ts';

type Faults = Omit<BackgroundChaos, 'signal'>;

const NO_CLIENT =
  'no client connected to this server, so the command may have used another Redis, or none. ' +
  'Check that it reads REDIS_URL: tox removes that variable unless pass_env lists it, and Turborepo unless passThroughEnv does';

export default class Dev extends BaseCommand {
  static override summary = 'Replace redis-server in development and tests.';
  static override usage = 'dev [FLAGS] [-- COMMAND...]';
  static override description =
    'Serves Redis clients on loopback, without a password, until Ctrl-C or SHUTDOWN. The data is temporary unless ' +
    '--dir keeps it. With COMMAND, it uses a free port, runs COMMAND with REDIS_URL and OMNIKV_DIR in its ' +
    'environment, and exits with its status. Standard input, output and signals are passed on. It ignores ' +
    'OMNIKV_DIR and OMNIKV_URL, and never uses a cluster that it did not create. ' +
    'docs/start/development.md covers pytest, CI, Compose and redis.conf.';
  static override examples = [
    '<%= config.bin %> dev --port 6380 --dir .omnikv-dev',
    '<%= config.bin %> dev -- printenv REDIS_URL',
    '<%= config.bin %> dev --nodes 3 --chaos -- sleep 2',
  ];
  static override args = {
    command: stringArgument({
      description: 'the program and its arguments',
      multiple: true,
      ignoreStdin: true,
    }),
  };
  static override flags = {
    port: integer({
      description: `the port, or 0 for a free one (${DEFAULT_REDIS_PORT}, or 0 with COMMAND)`,
      helpValue: 'N',
      min: 0,
      max: 65_535,
    }),
    // Unlike the flag of the other commands, this one does not read OMNIKV_DIR.
    dir: string({ description: 'keep the data here, and sync every write', helpValue: 'DIR' }),
    nodes: integer({
      description: `how many nodes (1, or ${CHAOS_NODES} with --chaos)`,
      helpValue: 'N',
      min: 1,
      max: MAX_INIT_NODES,
    }),
    chaos: boolean({ description: 'keep killing the leader, and report the faults at the end' }),
    seed: seedFlag({ name: 'seed', description: 'repeat the faults of an earlier --chaos' }),
    mix: string({
      description: 'the faults of --chaos: a list of crash, pause and disk (crash)',
      helpValue: 'KINDS',
    }),
    'cluster-mode': clusterModeFlag([]),
    timeout: durationFlag({
      description: 'how long the nodes may take to start',
      ...byDefault(DEFAULT_START_TIMEOUT_MS),
    }),
  };

  /** Prints on standard error also under --json, because standard output may belong to COMMAND. */
  readonly #notes = new Output({ isJson: false });
  /** How COMMAND has ended, once it has. */
  #end: ProcessEnd | undefined;
  #wasUnused = false;
  readonly #fatalInterrupt = new FatalInterrupt();

  protected override interrupt(): void {
    // npm repeats a Ctrl-C, and COMMAND may handle any number of them. Neither may skip the clean-up.
  }

  protected override async finally(error: Error | undefined): Promise<void> {
    this.interruption.end();
    this.#fatalInterrupt.raiseAfter(this.#end);
    // A new Output prints this even after too many other warnings.
    if (this.#wasUnused) new Output({ isJson: false }).warn(NO_CLIENT);
    await super.finally(error);
  }

  async run(): Promise<void> {
    this.interruption.begin();
    this.#fatalInterrupt.listen();
    forgetOtherClusters();
    const { args, flags } = await this.parse(Dev);
    const command = this.#commandOf(args.command ?? []);
    const isServer = command === undefined;
    if (flags.dir === '')
      throw usageError('dev', '--dir is empty: it names the directory for the data');
    if (!flags.chaos && (flags.seed ?? flags.mix) !== undefined)
      throw usageError('dev', '--seed and --mix need --chaos');
    const minNodeCount = flags.chaos ? CHAOS_NODES : 1;
    if ((flags.nodes ?? minNodeCount) < minNodeCount)
      throw usageError(
        'dev',
        `--chaos needs at least ${CHAOS_NODES} nodes, so that a majority survives`,
      );
    const faults = flags.chaos
      ? {
          seed: flags.seed ?? drawSeed(),
          mix: mixOf('dev', flags.mix ?? 'crash'),
          isLive: isServer,
        }
      : undefined;
    await withDevServer(
      {
        directory: flags.dir && homeOf(resolve(workingDirectory(), flags.dir)),
        nodeCount: flags.nodes,
        minNodeCount,
        port: flags.port ?? (isServer ? DEFAULT_REDIS_PORT : 0),
        clusterMode: flags['cluster-mode'],
        timeoutMs: flags.timeout,
        signal: this.interruption.signal,
        hasCommand: !isServer,
        reportsExits: isServer && !flags.chaos,
        onCreated: (directory) => this.#noteRedisFiles(directory),
        onWarning: (text) => this.#notes.warn(text),
      },
      async (server) => {
        if (flags.dir !== undefined)
          await warnOfCluster(this.#notes, server.cluster.layout.directory);
        this.#announce(server, { isServer, isTemporary: flags.dir === undefined });
        await this.#during(server, faults, () =>
          isServer ? this.#awaitEnd(server) : this.#runCommand(server, command),
        );
      },
    );
    if (isServer) this.output.success({});
    else if (this.#end !== undefined) process.exitCode = this.#end.status;
    else
      throw new OmnikvError(
        'OMNIKV_INTERRUPTED',
        'dev was interrupted before the command started',
        { suggestions: ['Run it again.'] },
      );
  }

  /** Requires `--` before COMMAND, whose flags could otherwise be taken for omnikv's own. */
  #commandOf(words: readonly string[]): readonly string[] | undefined {
    const dashes = this.argv.indexOf('--');
    if (dashes === -1 && words.length === 0) return undefined;
    const command = dashes === -1 ? [] : this.argv.slice(dashes + 1);
    if (command.length >= words.length && (command[0] ?? '') !== '') return command;
    throw new OmnikvError('OMNIKV_USAGE', 'dev takes its flags, then --, then the command to run', {
      suggestions: [omnikv`dev -- COMMAND`, omnikv`dev --help`],
    });
  }

  #noteRedisFiles(directory: string): void {
    const note = redisFilesNote(directory, workingDirectory());
    if (note !== undefined) this.#notes.note(note);
  }

  #announce(
    { url, port, cluster }: DevServer,
    { isServer, isTemporary }: Record<'isServer' | 'isTemporary', boolean>,
  ): void {
    const { directory } = cluster.layout;
    const nodeCount = cluster.pids.length;
    const ready = `omnikv is ready at ${url} (${counted(nodeCount, 'node')}, no password)`;
    const data = isTemporary
      ? 'the data is temporary; --dir DIR would keep it'
      : `the data is kept in ${directory}`;
    if (!isServer) {
      this.#notes.note(`${ready}; ${isTemporary ? 'the data is temporary' : data}`);
      return;
    }
    this.output.line(ready);
    this.output.streamItem({ url, port, directory, nodeCount, isTemporary });
    if (this.output.isJson) return;
    this.#notes.note(data);
    this.#notes.note(advice`to see the keys and queues: ${omnikv`dashboard --dir ${directory}`}`, {
      isCommand: true,
    });
    this.#notes.note('Ctrl-C stops the server');
  }

  /** Runs `work`, under the faults if there are any. */
  async #during(
    server: DevServer,
    faults: Faults | undefined,
    work: () => Promise<void>,
  ): Promise<void> {
    const ending = new AbortController();
    const injecting =
      faults &&
      import('../lab/cli/background-chaos.ts').then(({ injectFaults }) =>
        injectFaults(server.cluster, this.#notes, { ...faults, signal: ending.signal }),
      );
    try {
      await work();
    } finally {
      ending.abort();
      await injecting;
    }
    // A command that passed without the promised faults has proved nothing. A failed one keeps its status.
    const problem = await injecting;
    if (problem !== undefined && (this.#end?.status ?? 0) === 0) throw problem;
  }

  async #awaitEnd(server: DevServer): Promise<void> {
    const signals = [server.signal, this.interruption.signal];
    if (!signals.some(({ aborted }) => aborted))
      await Promise.race(signals.map((signal) => once(signal, 'abort')));
  }

  async #runCommand(server: DevServer, command: readonly string[]): Promise<void> {
    for (const name of otherRedisVariables(server))
      this.#notes.warn(
        `${name} names another Redis, which the command may use instead of REDIS_URL`,
      );
    const { prepareJob } = await import('../cli/job/supervised-job.ts');
    const job = await prepareJob({
      graceMs: SHUTDOWN_GRACE_MS,
      killAfterMs: SHUTDOWN_GRACE_MS,
      leftovers: 'end',
    });
    try {
      if (this.interruption.isInterrupted) return;
      const end = await job.run(
        { signal: server.signal, isHeld: true },
        command,
        variablesOf(server),
      );
      if (end.kind === 'notStarted') this.#notes.warn(end.message);
      else if (!this.interruption.signal.aborted && !server.signal.aborted)
        this.#wasUnused = !server.wasUsed();
      this.#end = end;
    } finally {
      job.close();
    }
  }
}
