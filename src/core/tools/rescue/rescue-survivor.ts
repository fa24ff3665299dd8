/**
 * `omnikv rescue` in the directory of a node. It keeps these invariants:
 *
 * - One durable marker is the point of no return, and the old files are never deleted (M28).
 * - Each other survivor agrees to one rescue only, so the survivors found one cluster (M29).
 * - A source that may be newer than the one that is used is never left out silently (M30).
 * - A quorum or a sign of life ends the command, up to the moment before the marker (M31).
 *
 * The command keeps no state but the marker, so it can be repeated after any failure.
 */

import { advice, omnikv } from '../../base/advice/index.js';
import { readAuthority } from '../../io/certificates/index.js';
import { loadNodeConfig } from '../../io/config/node-config.js';
import { readSuccessorsFile } from '../../io/config/successors-file.js';
import { nowMs, sleep } from '../../io/platform/node/real-time.js';
import { abandonMembers, checkAbandonment, hostsOf } from '../../management/admin/index.js';
import {
  localProvisioner,
  requireSwappable,
  RescueHold,
  stopGateway,
  supervisedAudienceOf,
  type LocalCluster,
} from '../../management/cluster/index.js';
import { stopIfAborted } from '../backup/ended.js';
import { readNode, readNodes, type StoppedNode } from '../backup/node-source.js';
import { isArchiveLocation, isBucketUrl } from '../object-store/index.js';
import { agreedRescuer, collectAgreements } from './agreements.js';
import {
  ArchiveWatch,
  isReachable,
  knownArchives,
  UNLOCATED,
  type UnreadableSource,
} from './archive-watch.js';
import { awaitStop, restartOf, startHere, type Restart } from './local-node.js';
import { MemberWatch, type MembersSeen } from './member-watch.js';
import { chooseSource, loadState, type Choice } from './newest-state.js';
import type { RescueOptions, RescueOutcome, Restored, Sources } from './options.js';
import { planRescue, type Loss, type RescuePlan } from './plan.js';
import { lacksSources, notRescued, refusalOf } from './refusals.js';
import { replaceNode, type Replacement } from './replace-node.js';
import { hasBucketVariables } from './secrets.js';

const POLL_MS = 1_000;
/** How long a start or an election may take. */
const SETTLE_MS = 30_000;

export class SurvivorRescue {
  readonly #cluster: LocalCluster;
  readonly #options: RescueOptions;
  readonly #members: MemberWatch;
  #archives: ArchiveWatch | undefined;
  #seen!: MembersSeen;

  constructor(cluster: LocalCluster, options: RescueOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#members = new MemberWatch(cluster);
  }

  async run(): Promise<RescueOutcome> {
    const cluster = this.#cluster;
    const ignored = this.#ignoredSuccessors();
    let plan = await this.#settle();
    const isStarted = plan.kind === 'start' && supervisedAudienceOf(cluster) === undefined;
    if (isStarted) {
      await startHere(cluster.layout.directory, this.#options.timeoutMs);
      plan = await this.#settle();
    }
    if (plan.kind === 'healthy') return { kind: isStarted ? 'started' : 'unneeded' };
    if (!['abandon', 'restore', 'lacksSource'].includes(plan.kind)) throw this.#refusal(plan);
    await this.#openArchives(plan.kind !== 'abandon', ignored);
    const settled = await this.#settle();
    if (settled.kind === 'abandon') return await this.#abandon(settled);
    if (settled.kind === 'restore' && plan.kind !== 'abandon') return await this.#restore(settled);
    throw this.#refusal(settled);
  }

  /** Throws if the node has retired, because a rescue would then create a third cluster. */
  #ignoredSuccessors(): readonly string[] {
    const { fileSystem, layout, pids } = this.#cluster;
    return pids.flatMap((pid) => {
      const { retiredFor, ignored } = readSuccessorsFile(fileSystem, layout.successorsFile(pid));
      if (retiredFor === undefined || ignored.includes(retiredFor.clusterId)) return ignored;
      throw notRescued(
        `this node has retired, because the cluster ${retiredFor.clusterId} at ${retiredFor.address} has replaced its own`,
        advice`To use this host in that cluster, ${{ kind: 'rejoin' }}.`,
      );
    });
  }

  async #plan(): Promise<RescuePlan> {
    const { silenceMs, skipsUnreadable, takesOver, signal } = this.#options;
    this.#seen = await this.#members.poll();
    const archives = (await this.#archives?.poll()) ?? [];
    stopIfAborted(signal, 'rescue');
    const agreedTo = takesOver
      ? undefined
      : agreedRescuer(this.#cluster, this.#seen.membership.members);
    const lacksSource = !skipsUnreadable && this.#unreadable.length > 0;
    return planRescue({ ...this.#seen, archives, agreedTo, lacksSource }, silenceMs);
  }

  /** Waits out a short silence, a start or an election. A member that keeps returning ends the wait. */
  async #settle(): Promise<RescuePlan> {
    const { silenceMs, operator } = this.#options;
    const startedMs = nowMs();
    for (;;) {
      const plan = await this.#plan();
      const limitMs = SETTLE_MS + (plan.kind === 'wait' ? 2 * silenceMs : 0);
      const isPassing = plan.kind === 'wait' || plan.kind === 'busy' || plan.kind === 'quorum';
      if (!isPassing || nowMs() - startedMs > limitMs) return plan;
      if (plan.kind === 'wait')
        operator.onStep(`watching for a sign of life for ${Math.ceil(plan.waitMs / 1_000)} s more`);
      await sleep(plan.kind === 'wait' ? Math.min(plan.waitMs, POLL_MS) : POLL_MS);
    }
  }

  get #unreadable(): readonly UnreadableSource[] {
    const damaged = [...this.#members.damage].map(([pid, problem]) => {
      return { name: `the data of node ${pid}`, problem, advice: [] };
    });
    return [...damaged, ...(this.#archives?.unreadable ?? [])];
  }

  #refusal(plan: RescuePlan) {
    if (plan.kind !== 'lacksSource') return refusalOf(plan, hostsOf(this.#cluster));
    return lacksSources(this.#unreadable, this.#cluster.layout.directory);
  }

  /** Survivors with every write need no archive, so they only watch those that are at hand. */
  async #openArchives(areNeeded: boolean, ignored: readonly string[]): Promise<void> {
    const { archive: named, operator } = this.#options;
    let { key } = this.#options;
    const known = knownArchives(this.#cluster, this.#seen.status);
    const isLocked = (path: string, isEncrypted: boolean): boolean =>
      (isEncrypted && key === undefined) || (isBucketUrl(path) && !hasBucketVariables());
    const locked = known.locations
      .filter((each) => isReachable(each) || named !== undefined)
      .filter(({ path, isEncrypted }) => isLocked(path, isEncrypted));
    const lockedPaths = [
      ...new Set(locked.map((each) => (isReachable(each) ? each.path : named!))),
    ];
    if (named !== undefined && locked.length === 0 && isLocked(named, false))
      lockedPaths.push(named);
    if (areNeeded && lockedPaths.length > 0)
      key = (await operator.askForAccess(lockedPaths)) ?? key;
    if (named !== undefined && !(await isArchiveLocation(named))) {
      throw notRescued(
        `${named} is not an archive, and only an archive can be compared with a node`,
        advice`To use a backup file instead of this node, run ${omnikv`rescue FILE --advertise HOST`} in an empty directory.`,
      );
    }
    const locations = known.locations.filter((each) => areNeeded || !locked.includes(each));
    this.#archives = new ArchiveWatch({ key, clusterId: this.#cluster.clusterId, ignored });
    await this.#archives.open({ ...known, locations }, named);
  }

  async #abandon({ lost }: Loss): Promise<RescueOutcome> {
    const cluster = this.#cluster;
    const { operator, timeoutMs, signal } = this.#options;
    const onStep = (step: string): void => operator.onStep(step);
    const request = { named: lost, timeoutMs, onStep, signal };
    const others = this.#addressesOf(lost);
    const abandonment = await checkAbandonment(cluster, request);
    if (abandonment !== undefined) await operator.confirm({ kind: 'abandon', abandonment });
    const plan = await this.#plan();
    if (plan.kind === 'growing' || plan.kind === 'replaced') throw this.#refusal(plan);
    const report = await abandonMembers(cluster, localProvisioner(cluster, onStep), request);
    return { kind: 'abandoned', report, others };
  }

  async #restore(loss: Loss): Promise<Restored> {
    const cluster = this.#cluster;
    const { layout, fileSystem } = cluster;
    const { operator, timeoutMs } = this.#options;
    const [pid = 0, ...further] = cluster.pids;
    const like = loadNodeConfig({ fileSystem, layout, pid });
    const network = this.#options.network ?? like.network;
    if (further.length > 0 || network === undefined) {
      throw notRescued(
        'a rescue replaces a node that has a port, and a directory to itself',
        advice`Stop the nodes, and run ${omnikv`restore --from ${layout.dataDirectory} --dir rescued`}`,
      );
    }
    const authority = this.#options.authority ?? readAuthority(layout);
    requireSwappable(layout.directory);
    const restart = await restartOf(cluster, pid);
    const wasRunning = this.#seen.nodes.some(({ isHere, state }) => isHere && state === 'running');
    await this.#askFellows(loss, pid, true);
    const proposed = await this.#choose(await this.#readNodes(pid));
    await operator.confirm({ kind: 'restore', loss, sources: this.#sourcesOf(proposed) });
    await this.#require(loss);

    const hold = await RescueHold.take(layout.directory);
    const base = { layout, like, network, authority, oldClusterId: cluster.clusterId };
    const restored = await this.#replace(hold, { pid, loss, restart, ...base }).catch(
      async (error: unknown) => {
        await hold.release();
        if (wasRunning && restart === 'byCommand' && !hold.isCommitted)
          await startHere(layout.directory, timeoutMs).catch(() => undefined);
        throw error;
      },
    );
    // A gateway that has outlived its node still belongs to the old cluster.
    await stopGateway(cluster).finally(() => hold.release());
    return restored;
  }

  async #replace(hold: RescueHold, { pid, loss, restart, ...base }: Target): Promise<Restored> {
    const { operator, signal, skipsUnreadable } = this.#options;
    const check = (): Promise<void> => this.#require(loss);
    operator.onStep(`stopping node ${pid}`);
    await awaitStop(this.#cluster, pid, check);
    await this.#askFellows(loss, pid, false);
    const nodes = await this.#readNodes(pid);
    const choice = await this.#choose(nodes);
    operator.onStep(`reading ${choice.path}`);
    const { source, warnings, isArchived } = await loadState(choice, nodes);
    const sources = this.#sourcesOf(choice);
    // A stopped node may know of its archive only through its state.
    if (isArchived && !sources.hasArchive && !skipsUnreadable)
      throw lacksSources([UNLOCATED], base.layout.directory);
    const others = this.#addressesOf(this.#seen.membership.members.filter((each) => each !== pid));
    operator.onStep('writing the new cluster');
    const report = await replaceNode(hold, source, { ...base, signal, check });
    return { kind: 'restored', report, sources, warnings, restart, others };
  }

  async #askFellows({ survivors }: Loss, by: number, isCheck: boolean): Promise<void> {
    const { takesOver } = this.#options;
    const fellows = survivors.filter((pid) => pid !== by);
    await collectAgreements(this.#cluster, fellows, { by, takesOver, isCheck });
  }

  /** Throws unless the plan is still the one that the operator has confirmed. */
  async #require({ survivors }: Loss): Promise<void> {
    let plan = await this.#plan();
    if (plan.kind === 'busy') plan = await this.#settle();
    if (plan.kind !== 'restore' || plan.survivors.join() !== survivors.join())
      throw this.#refusal(plan);
  }

  /** The log of a running node may still grow, so the sources are compared again once it has stopped. */
  async #readNodes(pid: number): Promise<readonly StoppedNode[]> {
    const { layout, clusterId } = this.#cluster;
    const own = this.#members.damage.has(pid)
      ? []
      : [await readNode(layout.nodeDataDirectory(pid))];
    const copies = await readNodes(this.#options.from);
    const foreign = copies.find((node) => node.clusterId !== clusterId);
    if (foreign !== undefined) throw notRescued(`${foreign.path} belongs to another cluster`);
    return [...own, ...copies];
  }

  async #choose(nodes: readonly StoppedNode[]): Promise<Choice> {
    const archive = this.#archives?.newest;
    if (nodes.length > 0 || archive !== undefined) return await chooseSource(nodes, archive);
    throw notRescued(
      'neither a node nor an archive can be read',
      advice`To use a backup file, run ${omnikv`rescue FILE --advertise HOST`} in an empty directory.`,
    );
  }

  #sourcesOf({ ends, path }: Choice): Sources {
    const { newest, copied } = this.#archives ?? {};
    return { ends, path, hasArchive: newest !== undefined, copied, skipped: this.#unreadable };
  }

  #addressesOf(pids: readonly number[]): readonly string[] {
    return pids.flatMap((pid) => this.#cluster.network.addressOf(pid) ?? []);
  }
}

interface Target extends Omit<Replacement, 'signal' | 'check'> {
  readonly pid: number;
  readonly loss: Loss;
  readonly restart: Restart;
}
