/**
 * The process of a node, which src/node-main.ts starts with the list of features.
 *
 * It loads no command-line framework. All exits are in this file or in fatal.ts: a signal, the
 * parent's channel closing, or an error, which stops the process immediately (D17).
 */

import { flushCompileCache } from 'node:module';

import { advice, SHELL, startNodes } from '../../base/advice/index.ts';
import { parseSeeds, readClusterConfig } from '../../config/cluster-config.ts';
import { ClusterLayout } from '../../config/cluster-layout.ts';
import { readDirectoryLinks } from '../../base/platform/node/directory-links.ts';
import { loadNodeConfig } from '../../config/node-config.ts';
import { parseTcpEndpoint } from '../../base/endpoint.ts';
import { EXIT, OmnikvError } from '../../base/errors.ts';
import { MIN_OPEN_FILES, SHUTDOWN_GRACE_MS } from '../../base/limits.ts';
import { FileLogger } from '../../base/platform/node/file-logger.ts';
import { machine } from '../../base/platform/machine.ts';
import { missingFlags, setLateFlags } from '../../base/platform/memory/start-flags.ts';
import { nodeClock } from '../../base/platform/node/node-clock.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import { requireNode } from '../../base/platform/node/node-version.ts';
import { sleep } from '../../base/platform/node/real-time.ts';
import { detectSupervision, nodeAudience } from '../../base/platform/supervisor.ts';
import type { Companion, Restart } from '../../base/companion.ts';
import type { Replacer } from '../../base/live-node.ts';
import { parseServerArguments } from './arguments.ts';
import { describeExit, FatalHandler, type ExitingNode } from './fatal.ts';
import type { NodeFeature, NodeProcess, NodeSetup } from './node-feature.ts';
import { RecentEvents } from './recent-events.ts';
import { RunDirectory } from './run-directory.ts';
import { ServerNode } from './server-node.ts';
import { readVersion } from '../../base/package-path.ts';
import { requireOwner } from '../../base/platform/node/ownership.ts';

const START_AGAIN = advice`Keep the files, check the disk, and run ${startNodes()}. If the files are damaged, the node then replaces itself.`;

/** How long a stopping node serves its archiver, which may then go on storing what it has. */
const LAST_FETCH_MS = 1_000;

/** Undefined until the arguments are parsed. */
let self: ExitingNode | undefined;
let logger: FileLogger | undefined;
let runDirectory: RunDirectory | undefined;
let gateway: Companion | undefined;
let archiver: Companion | undefined;
/** Whether `--members` names other nodes, which can replace this one. */
let hasOtherHosts = false;
let restart: Restart | undefined;
let restartsOnDamage = false;
let replacer: Replacer | undefined;
let onRemoved: ((log: FileLogger) => void) | undefined;
/** The message of the fatal error, if the process starts again instead of exiting. */
let damage: string | undefined;

/** `omnikv run --redis` calls this as soon as it has loaded the program. */
export function attachGateway(companion: Companion): void {
  gateway = companion;
  process.on('SIGHUP', () => companion.reload());
}

/** `omnikv run` calls this even without a backup, which a command may turn on later. */
export function attachArchiver(companion: Companion): void {
  archiver = companion;
}

/** The new program waits for the children to exit, which a slow store must not delay (Y64). */
function restartAtOnce(reason?: string): void {
  if (restart === undefined) return;
  archiver?.kill();
  restart(reason, { exiting: gateway?.osPid, killed: archiver?.osPid });
}

/** `omnikv run` calls this if it can start again. With `--members`, it then replaces damaged data. */
export function allowRestart(action: Restart, { onDamage }: { readonly onDamage: boolean }): void {
  restart = action;
  restartsOnDamage = onDamage;
}

/** `omnikv run --members` calls this if other nodes can replace this one. */
export function allowReplacement(action: Replacer): void {
  replacer = action;
}

const fatal = new FatalHandler({
  report(reported, error) {
    if (reported.code === 'OMNIKV_CORRUPT_DATA' && restartsOnDamage && !isStopping)
      damage = reported.message;
    const isReplaceable = reported.code === 'OMNIKV_CORRUPT_DATA' && hasOtherHosts;
    const given = isReplaceable ? [START_AGAIN] : (reported.advice ?? []);
    const failure = describeExit(reported, given, self);
    process.stderr.write(`${failure.code}: ${failure.message}\n`);
    // Without a command that waits for the node, nothing else would show the advice.
    if (self?.supervision !== undefined && damage === undefined)
      for (const line of failure.suggestions) process.stderr.write(`  ${line}\n`);
    logger?.error('fatal', { code: failure.code, exit: failure.exit, error });
    logger?.flushNow();
    try {
      runDirectory?.writeFailure(failure);
    } finally {
      if (failure.code === 'OMNIKV_NODE_REMOVED') onRemoved?.(logger!);
      logger?.flushNow();
    }
  },
  exit(status) {
    try {
      // A new program ends this one as abruptly as an exit does, and releases the data (D17).
      if (damage !== undefined) restartAtOnce(damage);
    } catch {
      // The next start finds the failure file instead.
    }
    return process.exit(status);
  },
});

/** These are getters, because `omnikv run` calls the functions above while the node opens its data. */
const nodeProcess: NodeProcess = {
  get supervision() {
    return self?.supervision;
  },
  get gateway() {
    return gateway;
  },
  get archiver() {
    return archiver;
  },
  get replacer() {
    return replacer;
  },
  get restart() {
    return restart;
  },
  get isStopping() {
    return isStopping;
  },
  restartAtOnce,
  restartOrExit(reason) {
    logger?.flushNow();
    restartAtOnce(reason);
    // The systemd unit restarts a node after this status, but not after 65.
    return process.exit(EXIT.unavailable);
  },
  stop: (reason, afterStop) => stop(reason, afterStop),
  fail: fatal.end,
};

/** A foreground node must not outlive the command that started it (S4). */
function stopWithParent(): void {
  process.on('disconnect', () => {
    if (!isStopping) stop('parent gone');
  });
}

async function run(features: readonly NodeFeature[]): Promise<void> {
  const args = parseServerArguments(process.argv.slice(2));
  const { directory, pid, isSupervised } = args;
  const token = args.members && takeToken();
  hasOtherHosts = (args.members?.length ?? 0) > 1;
  const supervision = isSupervised ? detectSupervision(args.members !== undefined, pid) : undefined;
  self = { pid, directory, supervision };
  // `omnikv run` has already started the threads that write the log, and its supervisor decides
  // what it inherits.
  if (!isSupervised) isolateSpawnedProcess();
  const fileSystem = nodeFileSystem;
  const layout = lastingLayoutOf(directory);
  requireOwner(layout, [pid]);
  if (args.hasParentChannel) stopWithParent();
  runDirectory = new RunDirectory(layout, pid);
  runDirectory.removeFailure();
  runDirectory.recordSupervision(supervision);
  checkProcess();
  const { clusterId, seeds = [] } = readClusterConfig({ fileSystem, path: layout.clusterFile });
  const config = loadNodeConfig({ fileSystem, layout, features, pid, placement: args.placement });
  logger = new FileLogger({
    path: layout.localPath(config.loggerFile),
    base: { node: pid },
    copyTo: isSupervised ? process.stderr : undefined,
  });
  onRemoved = (log) => features.forEach((feature) => feature.onRemoved?.(layout, pid, log));
  const version = readVersion();
  const events = new RecentEvents(logger, nodeClock);
  events.info('starting', { version, osPid: process.pid, isRecovery: args.isRecovery });
  if (isSupervised) logMissingFlags(logger);
  if (args.placement.leaderZone !== undefined && config.zone === undefined)
    logger.warn('flag-ignored', { flag: '--leader-zone', remedy: 'set --zone or OMNIKV_ZONE' });
  const setup: NodeSetup = {
    pid,
    clusterId,
    layout,
    config,
    args,
    token,
    seeds: [
      ...(args.members ?? []).map((member) => parseTcpEndpoint(member)),
      ...parseSeeds(seeds, layout.clusterFile),
    ],
    version,
    audience: supervision ? nodeAudience(supervision, directory) : SHELL,
    runDirectory,
    process: nodeProcess,
    logger: events,
  };
  shrinkFirstBuffer();
  setLateFlags('node', 'loaded');
  const node = await ServerNode.open(setup, features);
  stopInGoodOrder(node, logger);
  process.on('SIGHUP', () => node.reload());
  process.on('SIGCONT', () => node.continued());
  // Node.js would save new bytecode at the exit, which a killed node never reaches.
  flushCompileCache();
  if (!(await node.start())) return;
  // The node already serves. The announcement also says that its gateway listens.
  await gateway?.firstStart;
  node.announceStart();
}

/** Its paths stay valid if the directory is moved, or if it only links to the folders and is deleted (S12). */
function lastingLayoutOf(directory: string): ClusterLayout {
  const fileSystem = nodeFileSystem;
  const isRelative = fileSystem.status('.')?.identity === fileSystem.status(directory)?.identity;
  const links = readDirectoryLinks(directory);
  return new ClusterLayout({ directory, fileSystem, isRelative, links });
}

/** `omnikv run` lacks flags if Node.js could not start it again with them. */
function logMissingFlags(log: FileLogger): void {
  const flags = missingFlags('node').join(' ');
  const remedy = 'use the command that omnikv run --print-command prints';
  if (flags !== '') log.info('flags-missing', { flags, remedy });
  const { NODE_OPTIONS = '', OMNIKV_NODE_OPTIONS = '' } = process.env;
  if (NODE_OPTIONS.includes(OMNIKV_NODE_OPTIONS)) return;
  log.warn('variable-ignored', { variable: 'OMNIKV_NODE_OPTIONS', use: 'NODE_OPTIONS' });
}

/**
 * V8 compiles typed arrays on the assumption that no buffer shrinks, and discards all that code when
 * one does. A slab shrinks sooner or later, so the first time should be before anything is compiled.
 */
function shrinkFirstBuffer(): void {
  new ArrayBuffer(1, { maxByteLength: 1 }).resize(0);
}

/** Removes the token from the environment, so that no child process inherits it. */
function takeToken(): string | undefined {
  const token = process.env.OMNIKV_TOKEN;
  delete process.env.OMNIKV_TOKEN;
  return token;
}

function isolateSpawnedProcess(): void {
  // A node inherits nothing from the command that starts it (S10).
  machine.closeInheritedFiles();
  // This must precede the first asynchronous call, which starts the threads that write the log.
  // They must keep their priority (S14).
  machine.lowerOtherThreads();
}

/**
 * Throws if Node.js is too old, or if the limit on open files is so low that hardly any client could
 * connect (R9).
 */
function checkProcess(): void {
  requireNode();
  const limit = machine.openFileLimit();
  if (limit >= MIN_OPEN_FILES) return;
  const message = `ulimit -n is ${limit}: a node needs at least ${MIN_OPEN_FILES} open files`;
  throw new OmnikvError('OMNIKV_PROCESS_LIMIT', message);
}

/**
 * Until the node is open, a signal exits at once, which is safe because a kill loses nothing (S1,
 * S2).
 */
let stop = (_reason: string, _afterStop?: () => Promise<number>): void => process.exit(EXIT.done);
let isStopping = false;

/** Makes the first signal stop the node gracefully, and the second exit immediately (S1). */
function stopInGoodOrder(node: ServerNode, log: FileLogger): void {
  stop = (reason, afterStop) => {
    stop = () => process.exit(EXIT.failed);
    isStopping = true;
    log.info('stopping', { reason });
    const timer = setTimeout(() => {
      log.error('stop-timed-out', { graceMs: SHUTDOWN_GRACE_MS });
      log.flushNow();
      process.exit(EXIT.failed);
    }, SHUTDOWN_GRACE_MS).unref();
    stopWithCompanions(node)
      .then(async () => {
        clearTimeout(timer);
        log.info('stopped');
        log.flushNow();
        stop = () => process.exit(EXIT.done);
        process.exit(afterStop === undefined ? EXIT.done : await afterStop());
      })
      .catch(fatal.end);
  };
}

/** The gateway may need this node for its last commands, and the archiver to fetch their writes. */
async function stopWithCompanions(node: ServerNode): Promise<void> {
  if (gateway !== undefined) await gateway.stop();
  const archived = archiver?.stop();
  if (archived !== undefined) await Promise.race([archived, sleep(LAST_FETCH_MS)]);
  await node.stop();
  await archived;
}

/** Runs the node that the command line names, until the process exits. */
export function runNode(features: readonly NodeFeature[]): void {
  // Set this before any file is created, so that other users cannot access the data (D1).
  process.umask(0o077);
  process.on('SIGTERM', () => stop('SIGTERM'));
  process.on('SIGINT', () => stop('SIGINT'));
  // If the log file was moved, writing a line opens a new one (S11). Without a listener, SIGHUP would
  // end the process, and SIGUSR1 would open a debugger to every user of the machine.
  for (const signal of ['SIGHUP', 'SIGUSR1'] as const) {
    process.on(signal, () => logger?.info('signal', { signal }));
  }
  process.on('uncaughtException', fatal.end);
  process.on('unhandledRejection', fatal.end);
  run(features).catch(fatal.end);
}
