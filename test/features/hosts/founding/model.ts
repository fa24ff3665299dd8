/**
 * Hosts that run `omnikv run --members`, as a state machine around the real decisions.
 *
 * Every answer, disk write and admission is a step of its own, so answers can be stale when a host
 * acts on them. A cluster's log is one shared record, which can change only with a quorum.
 */

import {
  answerWithData,
  answerWithoutData,
  nextStep,
  wait,
  type Answer,
} from '../../../../src/features/hosts/founding/index.ts';
import {
  admitByAddress,
  isFounding,
} from '../../../../src/features/hosts/access/founding-admission.ts';

interface Identity {
  readonly cluster: number;
  readonly pid: number;
}

interface Host {
  readonly isUp: boolean;
  /** Unfinished files count as no data, because the next start moves them aside. */
  readonly disk?: Identity | undefined;
  readonly answers: Readonly<Record<string, Answer>>;
  /** What the host is about to write: a new cluster, or the result of an invitation. */
  readonly installing?: 'cluster' | { readonly invitation: string } | Identity | undefined;
}

interface Node {
  readonly pid: number;
  readonly address: string;
  readonly replaces: number | undefined;
  readonly hasRun: boolean;
}

interface Cluster {
  readonly members: readonly number[];
  /** Every node that was given an id. Node n is at index n - 1. */
  readonly nodes: readonly Node[];
  readonly hasServed: boolean;
}

export interface State {
  readonly hosts: Readonly<Record<string, Host>>;
  readonly clusters: readonly Cluster[];
}

const DOWN: Host = { isUp: false, answers: {} };

export class Model {
  /** The `--members` of each host. */
  readonly #lists: Readonly<Record<string, readonly string[]>>;

  constructor(lists: Readonly<Record<string, readonly string[]>>) {
    this.#lists = lists;
  }

  get start(): State {
    return { hosts: Object.fromEntries(this.#names.map((name) => [name, DOWN])), clusters: [] };
  }

  get #names(): readonly string[] {
    return Object.keys(this.#lists);
  }

  /** The states after one more step of a host or of a leader. */
  steps(state: State): readonly State[] {
    const ofHosts = this.#names.flatMap((name) => this.#stepsOf(state, name));
    const ofLeaders = state.clusters.flatMap((_, at) => this.#admissions(state, at));
    return [...ofHosts, ...ofLeaders].map((next) => this.#withServing(next));
  }

  kills(state: State): readonly State[] {
    const running = this.#names.filter((name) => state.hosts[name]!.isUp);
    return running.map((name) => withHost(state, name, { ...DOWN, disk: state.hosts[name]!.disk }));
  }

  diskLosses(state: State): readonly State[] {
    const holding = this.#names.filter((name) => state.hosts[name]!.disk !== undefined);
    return holding.map((name) => withHost(state, name, DOWN));
  }

  /** Whether every host is a running member of one cluster, which has no other member. */
  isComplete({ hosts, clusters }: State): boolean {
    return clusters.some(({ members, hasServed }, at) => {
      const areIn = Object.values(hosts).every(({ isUp, disk }) => {
        return isUp && disk?.cluster === at && members.includes(disk.pid);
      });
      return hasServed && areIn && members.length === this.#names.length;
    });
  }

  /** Whether a host holds data of a cluster in which a majority has lost its disks. */
  isBeyondRepair({ hosts, clusters }: State): boolean {
    return clusters.some(({ members }, at) => {
      const held = Object.values(hosts).flatMap(({ disk, installing }) => {
        const identity = disk ?? (isIdentity(installing) ? installing : undefined);
        return identity?.cluster === at ? [identity.pid] : [];
      });
      return (
        held.length > 0 && 2 * held.filter((pid) => members.includes(pid)).length <= members.length
      );
    });
  }

  #stepsOf(state: State, name: string): readonly State[] {
    const host = state.hosts[name]!;
    const become = (change: Partial<Host>): State => withHost(state, name, { ...host, ...change });
    if (!host.isUp) return [become({ isUp: true })];
    if (host.disk !== undefined) {
      // A node joins again if a node with a later id was admitted first (M5).
      const { members } = state.clusters[host.disk.cluster]!;
      const { pid } = host.disk;
      const isOvertaken = !members.includes(pid) && pid < Math.max(...members);
      return isOvertaken ? [become({ disk: undefined })] : [];
    }
    if (host.installing !== undefined) return [this.#install(state, name)];
    const members = this.#lists[name]!;
    const unasked = members.filter((other) => other !== name && !(other in host.answers));
    if (unasked.length > 0) {
      return unasked.map((other) => {
        const answers = Object.entries({
          ...host.answers,
          [other]: this.#answer(state, other, name),
        });
        return become({ answers: Object.fromEntries(answers.sort()) });
      });
    }
    const step = nextStep({ address: name, members }, new Map(Object.entries(host.answers)));
    const installing = step.kind === 'join' ? { invitation: step.invitation } : undefined;
    return [become({ answers: {}, installing: step.kind === 'found' ? 'cluster' : installing })];
  }

  #answer(state: State, name: string, asker: string): Answer {
    const { isUp, disk, installing } = state.hosts[name]!;
    const later = wait('');
    if (!isUp) return later;
    if (disk === undefined) {
      const own = {
        address: name,
        members: this.#lists[name]!,
        isInstalling: installing !== undefined,
      };
      const answer = answerWithoutData(own, { address: asker, members: this.#lists[asker]! });
      return answer.kind === 'wait' ? later : answer;
    }
    const { members, nodes } = state.clusters[disk.cluster]!;
    const pid = members.find((member) => nodes[member - 1]!.address === asker);
    const namesake = pid === undefined ? undefined : { pid, isReachable: false };
    const answer = answerWithData({ isMember: members.includes(disk.pid), namesake });
    if (answer.kind !== 'invite' || !hasQuorum(state, disk.cluster)) return later;
    return { kind: 'invited', text: JSON.stringify([disk.cluster, answer.replaces ?? 0]) };
  }

  #install(state: State, address: string): State {
    const { installing } = state.hosts[address]!;
    const idle = { isUp: true, answers: {} };
    if (isIdentity(installing)) {
      const { nodes } = state.clusters[installing.cluster]!;
      const node = { ...nodes[installing.pid - 1]!, hasRun: true };
      const next = withCluster(state, installing.cluster, {
        nodes: nodes.with(node.pid - 1, node),
      });
      return withHost(next, address, { ...idle, disk: installing });
    }
    if (typeof installing !== 'object') {
      const nodes = [{ pid: 1, address, replaces: undefined, hasRun: true }];
      const clusters = [...state.clusters, { members: [1], nodes, hasServed: false }];
      const disk = { cluster: state.clusters.length, pid: 1 };
      return withHost({ ...state, clusters }, address, { ...idle, disk });
    }
    const [cluster, replaces] = JSON.parse(installing.invitation) as [number, number];
    if (!hasQuorum(state, cluster)) return withHost(state, address, idle);
    const { nodes } = state.clusters[cluster]!;
    const node = { pid: nodes.length + 1, address, replaces: replaces || undefined, hasRun: false };
    const next = withCluster(state, cluster, { nodes: [...nodes, node] });
    return withHost(next, address, { ...idle, installing: { cluster, pid: node.pid } });
  }

  /** The leader hears the joining nodes that run, and may still remember those that ran. */
  #admissions(state: State, at: number): readonly State[] {
    if (!hasQuorum(state, at)) return [];
    const { members, nodes } = state.clusters[at]!;
    const policy = admitByAddress(this.#lists[nodes[0]!.address]!);
    const remembered = nodes.filter(({ pid, hasRun }) => hasRun && pid > Math.max(...members));
    const running = remembered.filter(({ pid }) => isRunning(state, { cluster: at, pid }));
    const roster = nodes.map(({ pid, address }) => {
      return { pid, address, standing: members.includes(pid) ? 'member' : 'invited' } as const;
    });
    return [running, remembered].flatMap((heard) => {
      const candidates = heard.map((node) => ({ ...node, hasCaughtUp: true }));
      const admission = { members, lastPid: Math.max(...members), nodes: roster, candidates };
      const next = heard.length === 0 ? undefined : policy(admission);
      return next === undefined ? [] : [withCluster(state, at, { members: next })];
    });
  }

  #withServing(state: State): State {
    const clusters = state.clusters.map((cluster, at) => {
      const isWaiting = isFounding(
        this.#lists[cluster.nodes[0]!.address]!,
        Math.max(...cluster.members),
      );
      return !isWaiting && hasQuorum(state, at) ? { ...cluster, hasServed: true } : cluster;
    });
    return { hosts: state.hosts, clusters };
  }
}

function isIdentity(installing: Host['installing']): installing is Identity {
  return typeof installing === 'object' && 'pid' in installing;
}

function isRunning({ hosts }: State, { cluster, pid }: Identity): boolean {
  return Object.values(hosts).some(({ isUp, disk }) => {
    return isUp && disk?.cluster === cluster && disk.pid === pid;
  });
}

function hasQuorum(state: State, cluster: number): boolean {
  const { members } = state.clusters[cluster]!;
  return 2 * members.filter((pid) => isRunning(state, { cluster, pid })).length > members.length;
}

function withHost(state: State, name: string, { isUp, disk, answers, installing }: Host): State {
  // A fixed order of the fields gives equal states equal JSON.
  return { ...state, hosts: { ...state.hosts, [name]: { isUp, disk, answers, installing } } };
}

function withCluster(state: State, at: number, change: Partial<Cluster>): State {
  return { ...state, clusters: state.clusters.with(at, { ...state.clusters[at]!, ...change }) };
}
