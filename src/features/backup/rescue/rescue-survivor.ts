/**
 * `omnikv rescue` in the directory of one or more nodes. It keeps these invariants:
 *
 * - One durable marker is the point of no return, and the old files are never deleted (M28).
 * - Each other survivor agrees to one rescue only, so the survivors found one cluster (M29).
 * - A source that may be newer than the one that is used is never left out silently (M30).
 * - A quorum or a sign of life ends the command, up to the moment before the marker (M31).
 *
 * The command depends on no state but the marker, so it can be repeated after any failure.
 */

import { advice, again } from '../../../core/base/advice/index.ts';
import { attempt, type OmnikvError } from '../../../core/base/errors.ts';
import { MAX_INIT_NODES } from '../../../core/base/limits.ts';
import { readAuthority } from '../../hosts/certificates/index.ts';
import { readBackupsFile } from '../cluster/backups-file.ts';
import { withPortOffset } from '../../../core/config/network-config.ts';
import { loadNodeConfig } from '../../../core/config/node-config.ts';
import { readSuccessorsFile } from '../../hosts/cluster/successors-file.ts';
import { epochMs, nowMs, sleep } from '../../../core/base/platform/node/real-time.ts';
import {
  abandonMembers,
  checkAbandonment,
  hostsOf,
  nodesWithHosts,
} from '../../../core/admin/index.ts';
import { localProvisioner, ownerOf, type LocalCluster } from '../../../core/cluster/index.ts';
import { requireSwappable, RescueHold } from './rescue-hold.ts';
import { stopArchiver } from '../cluster/archiver-process.ts';
import { stopGateway } from '../../redis/cluster/gateway-process.ts';
import { actualAside } from './rescue-swap.ts';
import { stopIfAborted } from '../snapshots/ended.ts';
import { agreedRescuer, collectAgreements } from './agreements.ts';
import { UNLOCATED, type UnreadableSource } from './archive-watch.ts';
import { ArchiverReports } from './archiver-reports.ts';
import { awaitStop, isSupervised, restartOf, startHere } from './local-node.ts';
import { MemberWatch, type MembersSeen } from './member-watch.ts';
import { namedSources, type RescueOptions, type RescueOutcome, type Restored } from './options.ts';
import {
  planRescue,
  type ArchiveFacts,
  type Loss,
  type NodeFacts,
  type RescuePlan,
} from './plan.ts';
import { readRecord, type RescueRecord } from './record.ts';
import {
  damagedBesideSurvivor,
  nothingReadable,
  notRescued,
  refusalOf,
  requireOwnAuthority,
} from './refusals.ts';
import { replaceNodes, type Replacement } from './replace-nodes.ts';
import { RescueSources, type Choice } from './sources.ts';

const POLL_MS = 1_000;
/** The last poll aims this far beyond the end of the silence, so that it needs no repetition. */
const MARGIN_MS = 100;
/** How long a start or an election may take. */
const SETTLE_MS = 30_000;

export class SurvivorRescue {
  readonly #cluster: LocalCluster;
  readonly #options: RescueOptions;
  readonly #members: MemberWatch;
  readonly #reports = new ArchiverReports(nowMs);
  #sources: RescueSources | undefined;
  #seen!: MembersSeen;
  #reported: readonly ArchiveFacts[] = [];
  #lastPoll = { endedAtMs: -Infinity, durationMs: 0 };

  constructor(cluster: LocalCluster, options: RescueOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#members = new MemberWatch(cluster);
  }

  async run(): Promise<RescueOutcome> {
    const { layout, clusterId } = this.#cluster;
    const ignored = this.#ignoredSuccessors();
    let plan = await this.#settle(await this.#poll());
    const record = readRecord(layout);
    const isWhole = this.#seen.nodes.every(({ isHere, state }) => isHere && state !== 'unreadable');
    if (record !== undefined && isWhole) return await this.#repeat(record);
    const stopped = plan.kind === 'start' && !isSupervised(this.#cluster) ? plan.pids : [];
    if (stopped.length > 0) {
      await startHere(this.#cluster, this.#options.timeoutMs, { pids: stopped });
      plan = await this.#settle(await this.#poll());
    }
    if (plan.kind === 'healthy') return { kind: stopped.length > 0 ? 'started' : 'unneeded' };
    if (!['abandon', 'restore', 'lacksSource', 'wait'].includes(plan.kind))
      throw this.#refusal(plan);

    // The sources are checked during the silence, so the operator learns at once what is missing.
    const areNeeded = plan.kind === 'wait' ? !plan.hasEveryWrite : plan.kind !== 'abandon';
    const selection = { clusterId, ignored, areNeeded, reports: this.#reports };
    this.#sources = await RescueSources.open({ ...this.#options, ...selection });
    plan = await this.#plan();
    if (areNeeded && plan.kind === 'wait' && !this.#lacksSource) await this.#choose();
    plan = await this.#settle(plan, { awaitsSilence: true });
    if (plan.kind === 'healthy') return { kind: stopped.length > 0 ? 'started' : 'unneeded' };
    if (plan.kind === 'abandon') return await this.#abandon(plan);
    if (plan.kind === 'restore' && areNeeded) return await this.#restore(plan);
    throw this.#refusal(plan);
  }

  /** Throws if the node has retired, because a rescue would then create a third cluster. */
  #ignoredSuccessors(): readonly string[] {
    const { fileSystem, layout, pids } = this.#cluster;
    return pids.flatMap((pid) => {
      const { retiredFor, ignored } = readSuccessorsFile(fileSystem, layout.successorsFile(pid));
      if (retiredFor === undefined || ignored.includes(retiredFor.clusterId)) return ignored;
      throw notRescued(
        `this node has retired, because the cluster ${retiredFor.clusterId} at ${retiredFor.address} has replaced its own`,
        advice`To use this host in that cluster, ${{ kind: 'rejoin' }}`,
      );
    });
  }

  /** Takes up a command that was killed after its point of no return. */
  async #repeat(record: RescueRecord): Promise<Restored> {
    const isRunning = this.#here('running', 'busy').length > 0;
    if (!isRunning) await this.#stopCompanions();
    const isOwn = record.isStartedByCommand && !isSupervised(this.#cluster);
    const restart = isOwn ? 'byCommand' : isRunning ? 'byItself' : 'byOperator';
    const movedTo = record.movedTo && actualAside(this.#cluster, record.movedTo);
    return { kind: 'restored', record: { ...record, movedTo }, report: undefined, restart };
  }

  /** Asks the members again, which takes seconds if a host is dead. */
  async #poll(): Promise<RescuePlan> {
    const { fileSystem, layout, pids } = this.#cluster;
    const startedMs = nowMs();
    this.#seen = await this.#members.poll();
    this.#lastPoll = { endedAtMs: nowMs(), durationMs: nowMs() - startedMs };
    for (const pid of pids) {
      const { archives } = readBackupsFile(fileSystem, layout.backupTimesFile(pid));
      this.#reports.noteFile(archives, epochMs());
    }
    for (const { status } of this.#seen.status.nodes)
      if (status?.archive) this.#reports.noteStatus(status.archive);
    // These facts must not age, or a long pause would pass for the archivers' silence.
    this.#reported = this.#reports.facts;
    return await this.#plan();
  }

  /** Decides by the last poll of the members, and by the archives as they are now. */
  async #plan(): Promise<RescuePlan> {
    const { silenceMs, takesOver, signal } = this.#options;
    const archives = [...((await this.#sources?.poll()) ?? []), ...this.#reported];
    stopIfAborted(signal, 'rescue');
    const { members } = this.#seen.membership;
    const agreedTo = takesOver ? undefined : agreedRescuer(this.#cluster, members);
    const lacksSource = this.#lacksSource;
    return planRescue({ ...this.#seen, archives, agreedTo, lacksSource }, silenceMs);
  }

  /** Waits out a start or an election, and the silence if asked. A member that keeps returning ends the wait. */
  async #settle(first: RescuePlan, { awaitsSilence = false } = {}): Promise<RescuePlan> {
    const { silenceMs, operator } = this.#options;
    const startedMs = nowMs();
    for (let plan = first; ; plan = await this.#poll()) {
      const limitMs = SETTLE_MS + (plan.kind === 'wait' ? 2 * silenceMs : 0);
      if (nowMs() - startedMs > limitMs) return plan;
      if (plan.kind === 'busy' || plan.kind === 'quorum') await sleep(POLL_MS);
      else if (plan.kind !== 'wait' || !awaitsSilence) return plan;
      else {
        operator.onStep(`watching for a sign of life for ${Math.ceil(plan.waitMs / 1_000)} s more`);
        const { endedAtMs, durationMs } = this.#lastPoll;
        const untilLastMs = endedAtMs + plan.waitMs + MARGIN_MS - durationMs - nowMs();
        await sleep(
          untilLastMs > POLL_MS + durationMs ? POLL_MS : Math.max(MARGIN_MS, untilLastMs),
        );
      }
    }
  }

  get #unreadable(): readonly UnreadableSource[] {
    const damaged = [...this.#members.damage].map(([pid, problem]) => {
      return { name: `the data of node ${pid}`, problem, advice: [] };
    });
    return [...damaged, ...(this.#sources?.unreadable ?? [])];
  }

  get #lacksSource(): boolean {
    return !this.#options.skipsUnreadable && this.#unreadable.length > 0;
  }

  #refusal(plan: RescuePlan): OmnikvError {
    const { layout } = this.#cluster;
    return refusalOf(plan, {
      options: this.#options,
      layout,
      hosts: hostsOf(this.#cluster),
      unreadable: this.#unreadable,
      ownNetwork: () => this.#newNodes()[0]!.network,
    });
  }

  async #abandon({ lost }: Loss): Promise<RescueOutcome> {
    const cluster = this.#cluster;
    const { operator, timeoutMs, signal } = this.#options;
    const onStep = (step: string): void => operator.onStep(step);
    const request = { named: lost, timeoutMs, onStep, signal };
    const others = this.#hostsOf(lost);
    const abandonment = await checkAbandonment(cluster, request);
    if (abandonment !== undefined) await operator.confirm({ kind: 'abandon', abandonment });
    const plan = await this.#poll();
    if (plan.kind === 'growing' || plan.kind === 'replaced') throw this.#refusal(plan);
    const report = await abandonMembers(cluster, localProvisioner(cluster, onStep), request);
    return { kind: 'abandoned', report, others };
  }

  async #restore(loss: Loss): Promise<Restored> {
    const cluster = this.#cluster;
    const { layout, clusterId: oldClusterId } = cluster;
    const { operator, timeoutMs, signal } = this.#options;
    const nodes = this.#newNodes();
    const hasAuthority =
      nodes.some(({ like }) => like?.network) || ownerOf(cluster, layout.authorityFile) === 'own';
    const isAuthorityNew = this.#options.isAuthorityNew && hasAuthority;
    const authority = isAuthorityNew
      ? ('new' as const)
      : (this.#options.authority ?? (hasAuthority ? readAuthority(layout) : undefined));
    requireSwappable(this.#cluster, {
      nodeCount: nodes.length,
      hasAuthority: authority !== undefined,
      sources: namedSources(this.#options),
    });
    const restart = await restartOf(cluster);
    const running = this.#here('running');
    const others = this.#hostsOf(this.#seen.membership.members);
    await this.#askFellows(loss, true);
    const sources = this.#sources!.describe(await this.#choose(), this.#unreadable);
    await operator.confirm({
      kind: 'restore',
      loss,
      sources,
      nodeCount: nodes.length,
      isAuthorityNew,
    });
    const check = (): Promise<void> => this.#require(loss, sources.skipped);
    if (nowMs() - this.#lastPoll.endedAtMs > POLL_MS) await check();

    const hold = await RescueHold.take(this.#cluster);
    const target = { layout, oldClusterId, nodes, authority, others, restart, signal, check };
    const restored = await this.#replace(hold, loss, target).catch(async (error: unknown) => {
      await hold.release();
      if (running.length > 0 && restart === 'byCommand' && !hold.isCommitted)
        await startHere(this.#cluster, timeoutMs, { pids: running }).catch(() => undefined);
      throw error;
    });
    await this.#stopCompanions().finally(() => hold.release());
    return restored;
  }

  /** A gateway or an archiver that has outlived its node still belongs to the old cluster. */
  async #stopCompanions(): Promise<void> {
    await stopGateway(this.#cluster);
    // The new node must start even if a stalled disk keeps the archiver from exiting (Y64).
    await stopArchiver(this.#cluster).catch(() => undefined);
  }

  async #replace(hold: RescueHold, loss: Loss, target: Replacement): Promise<Restored> {
    const { operator } = this.#options;
    const { pids } = this.#cluster;
    operator.onStep(`stopping ${nodesWithHosts(pids, new Map())}`);
    for (const pid of pids) await awaitStop(this.#cluster, pid, target.check);
    await this.#askFellows(loss, false);
    // The log of a running node could still grow, so the sources are compared again.
    const choice = await this.#choose();
    operator.onStep(`reading ${choice.path}`);
    const { source, warnings } = await choice.load().catch(async (error: unknown) => {
      // If the source has vanished meanwhile, the check names that cause and says how to go on.
      await target.check();
      throw error;
    });
    try {
      if (this.#lacksSource) throw this.#refusal({ kind: 'lacksSource' });
      requireOwnAuthority(source, this.#otherAuthority(), {
        path: choice.path,
        network: target.nodes[0]!.network,
        nodeCount: target.nodes.length,
        replacesNodes: true,
      });
      operator.onStep('writing the new cluster');
      const sources = this.#sources!.describe(choice, this.#unreadable);
      return await replaceNodes(hold, { source, sources, warnings }, target);
    } finally {
      source.close();
    }
  }

  /** Returns the saved authority that the operator has given, unless it is the node's own. */
  #otherAuthority(): RescueOptions['authority'] {
    const { authority } = this.#options;
    const own = attempt(() => readAuthority(this.#cluster.layout));
    return authority?.certificate === own?.certificate ? undefined : authority;
  }

  /** The directory gets a new node for each member that it had, whether or not its data is left. */
  #newNodes(): Replacement['nodes'] {
    const { pids } = this.#cluster;
    const { network } = this.#options;
    const members = pids.filter((pid) => this.#seen.membership.members.includes(pid));
    return (members.length > 0 ? members : pids).slice(0, MAX_INIT_NODES).map((pid, at) => {
      const like = loadNodeConfig({ ...this.#cluster, pid });
      return { like, network: network ? withPortOffset(network, at) : like.network };
    });
  }

  async #askFellows({ survivors }: Loss, isCheck: boolean): Promise<void> {
    const { pids } = this.#cluster;
    const { takesOver } = this.#options;
    const by = survivors.find((pid) => pids.includes(pid)) ?? pids[0]!;
    const fellows = survivors.filter((pid) => !pids.includes(pid));
    await collectAgreements(this.#cluster, fellows, { by, takesOver, isCheck });
  }

  /** Throws unless the plan is still the one that the operator has confirmed. */
  async #require({ survivors }: Loss, waived: readonly UnreadableSource[]): Promise<void> {
    let plan = await this.#poll();
    if (plan.kind === 'busy') plan = await this.#settle(plan);
    if (plan.kind !== 'restore' || plan.survivors.join() !== survivors.join())
      throw this.#refusal(plan);
    // Only the loaded state can tell of an archive without a location, so no question can name it.
    const isWaived = ({ name, isPartial }: UnreadableSource): boolean =>
      [...waived, UNLOCATED].some(
        (each) => each.name === name && (isPartial === true || each.isPartial !== true),
      );
    const lost = this.#unreadable.find((source) => !isWaived(source));
    if (lost === undefined) return;
    // With this flag and `--yes`, the repeated command would give up that source without asking.
    const retry = again({ 'skip-unreadable': false });
    throw notRescued(`${lost.name} can no longer be read: ${lost.problem}`, retry);
  }

  async #choose(): Promise<Choice> {
    const { layout } = this.#cluster;
    const own = this.#here('running', 'stopped').map((pid) => layout.nodeDataDirectory(pid));
    const choice = await this.#sources!.choose(own);
    // The plan preferred this host by its log alone. Waiving the damage would retire an intact node.
    const damaged = this.#unreadable.find(({ name }) => own.includes(name));
    const fellow = this.#seen.nodes.find(({ isHere, state }) => !isHere && state === 'running');
    if (damaged !== undefined && fellow !== undefined) {
      const host = hostsOf(this.#cluster).get(fellow.pid) ?? `the host of node ${fellow.pid}`;
      throw damagedBesideSurvivor(damaged, host, this.#options);
    }
    if (this.#lacksSource) throw this.#refusal({ kind: 'lacksSource' });
    if (choice === undefined) throw nothingReadable();
    return choice;
  }

  #here(...states: readonly NodeFacts['state'][]): readonly number[] {
    const nodes = this.#seen.nodes.filter(({ isHere, state }) => isHere && states.includes(state));
    return nodes.map(({ pid }) => pid);
  }

  /** The addresses and zones of those of the nodes that are on other hosts. */
  #hostsOf(pids: readonly number[]): RescueRecord['others'] {
    return this.#seen.status.nodes.flatMap(({ pid, address, zone, isRemote }) =>
      pids.includes(pid) && isRemote === true && address !== undefined ? { address, zone } : [],
    );
  }
}
