#!/usr/bin/env node
/**
 * The node's program, which the cluster commands spawn and `omnikv run` loads into its own process.
 * It can also be run by hand: `node dist/core/server/main.bundle.cjs --dir CLUSTER --node PID`.
 *
 * It loads no command-line framework. All exits are in this file or in fatal.ts: a signal, the
 * parent's channel closing, or an error, which stops the process immediately (D17).
 */

import { advice, SHELL, startNodes, type Supervision } from '../../base/advice/index.ts';
import { parseSeeds, readClusterConfig } from '../../config/cluster-config.ts';
import { ClusterLayout } from '../../config/cluster-layout.ts';
import { readDirectoryLinks } from '../../base/platform/node/directory-links.ts';
import { loadNodeConfig } from '../../config/node-config.ts';
import { parseTcpEndpoint } from '../../base/endpoint.ts';
import { EXIT, OmnikvError } from '../../base/errors.ts';
import { keyOfToken } from '../../../features/hosts/founding/index.ts';
import { MIN_OPEN_FILES, SHUTDOWN_GRACE_MS } from '../../base/limits.ts';
import { FileLogger } from '../../base/platform/node/file-logger.ts';
import { machine } from '../../base/platform/machine.ts';
import { setLateFlags } from '../../base/platform/memory/start-flags.ts';
import { nodeClock } from '../../base/platform/node/node-clock.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import { nodeScheduler } from '../../base/platform/node/node-scheduler.ts';
import { requireNode } from '../../base/platform/node/node-version.ts';
import { sleep } from '../../base/platform/node/real-time.ts';
import { detectSupervision, nodeAudience } from '../../base/platform/supervisor.ts';
import type { Companion, Restart } from '../../base/companion.ts';
import type { Replacer } from '../../base/live-node.ts';
import { parseServerArguments } from './arguments.ts';
import { deleteKeysIfLast } from '../../../features/hosts/authority/removed-host.ts';
import { describeExit, FatalHandler, type ExitingNode } from './fatal.ts';
import { serveHealth } from '../../../features/hosts/port/health-server.ts';
import type { FoundingSettings } from '../../../features/hosts/access/founding-service.ts';
import { notifyWhenReady } from '../../../features/monitor/node/systemd.ts';
import { RecentEvents } from './recent-events.ts';
import {
  awaitEndOfRescue,
  isRescueUnderWay,
  watchForRescue,
} from '../../../features/backup/node/rescue-watch.ts';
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

/** The new program, or the supervisor's next start, finds the mark and joins with a new id (M32). */
async function endWhenReplaced(node: ServerNode, action: Replacer): Promise<void> {
  const { kind, message } = await action(node.damaged);
  if (isStopping) return;
  if (kind === 'removed') fatal.end(new OmnikvError('OMNIKV_NODE_REMOVED', message));
  logger?.flushNow();
  restartAtOnce(message);
  // The systemd unit restarts a node after this status, but not after 65.
  process.exit(EXIT.unavailable);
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

/** A foreground node must not outlive the command that started it (S4). */
function stopWithParent(): void {
  process.on('disconnect', () => {
    if (!isStopping) stop('parent gone');
  });
}

async function run(): Promise<void> {
  const args = parseServerArguments(process.argv.slice(2));
  const { directory, pid, isSupervised } = args;
  const founding = args.members && takeFounding(args.members);
  hasOtherHosts = (founding?.members.length ?? 0) > 1;
  const supervision = isSupervised ? detectSupervision(founding !== undefined, pid) : undefined;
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
  const config = loadNodeConfig({ fileSystem, layout, pid, placement: args.placement });
  logger = new FileLogger({
    path: layout.localPath(config.loggerFile),
    base: { node: pid },
    copyTo: isSupervised ? process.stderr : undefined,
  });
  onRemoved = (log) => deleteKeysIfLast(layout, pid, log);
  const version = readVersion();
  const events = new RecentEvents(logger, nodeClock);
  events.info('starting', { version, osPid: process.pid, isRecovery: args.isRecovery });
  if (isSupervised) completeFlags(logger);
  if (args.placement.leaderZone !== undefined && config.zone === undefined)
    logger.warn('flag-ignored', { flag: '--leader-zone', remedy: 'set --zone or OMNIKV_ZONE' });
  const node = await ServerNode.open({
    layout,
    clusterId,
    config,
    runDirectory,
    version,
    logger: events,
    onFatal: fatal.end,
    founding,
    replacedAtMs: args.replacedAtMs,
    // `omnikv run` calls `allowRestart` only after this module has been evaluated up to here.
    restartsInPlace: () => restart !== undefined,
    audience: supervision ? nodeAudience(supervision, directory) : SHELL,
    seeds: [
      ...(args.members ?? []).map((member) => parseTcpEndpoint(member)),
      ...parseSeeds(seeds, layout.clusterFile),
    ],
  });
  if (await isRescueUnderWay(layout)) return leaveForRescue(layout);
  watchCompanions(node);
  const http = args.http ?? config.http;
  if (http !== undefined) await serveHealth(http, node.monitor, logger);
  handleSignals(node, logger);
  if (!(await node.start())) return;
  stopForRescue(node, layout, supervision);
  if (replacer !== undefined) endWhenReplaced(node, replacer).catch(fatal.end);
  // The node already serves. This event also says that its gateway listens.
  await gateway?.firstStart;
  events.info('started', { socket: layout.socketPath(pid) });
  if (isSupervised) notifyWhenReady({ source: node.monitor, scheduler: nodeScheduler, logger });
}

/** Its paths stay valid if the directory is moved, or if it only links to the folders and is deleted (S12). */
function lastingLayoutOf(directory: string): ClusterLayout {
  const fileSystem = nodeFileSystem;
  const isRelative = fileSystem.status('.')?.identity === fileSystem.status(directory)?.identity;
  const links = readDirectoryLinks(directory);
  return new ClusterLayout({ directory, fileSystem, isRelative, links });
}

/** The node has opened its data during a rescue, and has sent nothing yet. */
function leaveForRescue({ directory }: ClusterLayout): never {
  restartAtOnce();
  const message = `a rescue of ${directory} is in progress or was interrupted`;
  // A supervisor restarts a node after this status, and `omnikv run` then waits for the rescue.
  throw new OmnikvError('OMNIKV_NOT_RESCUED', message, { suggestions: [startNodes()] });
}

function stopForRescue(node: ServerNode, layout: ClusterLayout, supervision?: Supervision): void {
  const onAsked = (): void => {
    if (!isStopping) stop('rescue', () => endForRescue(layout, supervision));
  };
  watchForRescue(layout, () => node.hasQuorum, onAsked);
}

/** A new program has freed the node's memory, which the rescue needs for the same data. */
async function endForRescue(layout: ClusterLayout, supervision?: Supervision): Promise<never> {
  if (supervision === undefined) return process.exit(EXIT.done);
  restart?.();
  // The command runs in this container, and would end with it.
  if (supervision.supervisor === 'container' || supervision.supervisor === 'kubernetes') {
    stop = () => process.exit(EXIT.done);
    await awaitEndOfRescue(layout);
  }
  return process.exit(EXIT.unavailable);
}

/** `omnikv run` lacks flags if Node.js could not start it again with them. */
function completeFlags(log: FileLogger): void {
  const flags = setLateFlags('node').join(' ');
  const remedy = 'use the command that omnikv run --print-command prints';
  if (flags !== '') log.info('flags-missing', { flags, remedy });
  const { NODE_OPTIONS = '', OMNIKV_NODE_OPTIONS = '' } = process.env;
  if (NODE_OPTIONS.includes(OMNIKV_NODE_OPTIONS)) return;
  log.warn('variable-ignored', { variable: 'OMNIKV_NODE_OPTIONS', use: 'NODE_OPTIONS' });
}

/** Removes the token from the environment, so that no child process inherits it. */
function takeFounding(members: readonly string[]): FoundingSettings {
  const key = keyOfToken(process.env.OMNIKV_TOKEN ?? '');
  delete process.env.OMNIKV_TOKEN;
  return { members, key };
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
let stop = (_reason: string, _end?: () => Promise<never>): void => process.exit(EXIT.done);
let isStopping = false;

/** Makes the first signal stop the node gracefully, and the second exit immediately (S1). */
function stopInGoodOrder(node: ServerNode, log: FileLogger): void {
  stop = (reason, end = () => process.exit(EXIT.done)) => {
    stop = () => process.exit(EXIT.failed);
    isStopping = true;
    log.info('stopping', { reason });
    const timer = setTimeout(() => {
      log.error('stop-timed-out', { graceMs: SHUTDOWN_GRACE_MS });
      log.flushNow();
      process.exit(EXIT.failed);
    }, SHUTDOWN_GRACE_MS).unref();
    stopWithCompanions(node)
      .then(() => {
        clearTimeout(timer);
        log.info('stopped');
        log.flushNow();
        return end();
      })
      .catch(fatal.end);
  };
}

function handleSignals(node: ServerNode, log: FileLogger): void {
  stopInGoodOrder(node, log);
  process.on('SIGHUP', () => node.reloadCertificates());
  process.on('SIGCONT', () => node.continued());
}

function watchCompanions(node: ServerNode): void {
  if (gateway !== undefined) node.gateway.attach(gateway);
  if (archiver !== undefined) node.monitor.archiver.attach(archiver);
}

/** The gateway may need this node for its last commands, and the archiver to fetch their writes. */
async function stopWithCompanions(node: ServerNode): Promise<void> {
  if (gateway !== undefined) await gateway.stop();
  const archived = archiver?.stop();
  if (archived !== undefined) await Promise.race([archived, sleep(LAST_FETCH_MS)]);
  await node.stop();
  await archived;
}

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
run().catch(fatal.end);
