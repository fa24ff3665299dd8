/** A StatefulSet with its controller and its disruption budget, in virtual time. */

import {
  updatePods,
  type KubernetesApi,
  type Pod,
  type UpdateResult,
} from '../../src/features/hosts/kubernetes/update-pods.ts';

export const TIMEOUT_MS = 60_000;
const TERMINATING_MS = 2_000;
const CREATED_MS = 3_000;
const STARTED_MS = 5_000;
const READY_MS = 9_000;

interface FakePod {
  readonly uid: string;
  readonly revision: string;
  /** When the pod before it was evicted. */
  readonly sinceMs: number;
  readonly predecessor?: FakePod;
  isCrashing?: boolean;
}

export class FakeKubernetes implements KubernetesApi {
  nowMs = 0;
  /** Also the revision. Pods of `broken` never get ready, and those of `missing` stay pending. */
  template: string;
  /** The controller reports the revision from this time on. */
  observedAtMs = 0;
  hasBudget = true;
  /** Called before and after the effect of each call, and may throw. */
  onCall: () => void = () => undefined;
  /** Called each second. */
  onTick: () => void = () => undefined;
  readonly pods: FakePod[];
  readonly evicted: string[] = [];
  /** The evictions of a started pod while another pod was down. */
  readonly secondLosses: string[] = [];

  constructor({ replicas = 3, from = 'old', to = 'new' } = {}) {
    this.template = to;
    this.pods = Array.from({ length: replicas }, (_, at) => {
      return { uid: `first-${at}`, revision: from, sinceMs: -Infinity };
    });
  }

  get revisions(): string[] {
    return this.pods.map(({ revision }) => revision);
  }

  async update(template = this.template, api: KubernetesApi = this): Promise<UpdateResult> {
    return await updatePods({
      name: 'kv',
      namespace: 'shop',
      template,
      timeoutMs: TIMEOUT_MS,
      api,
      nowMs: () => this.nowMs,
      sleep: async (durationMs) => {
        this.nowMs += durationMs;
        this.onTick();
      },
      log: () => undefined,
    });
  }

  async readStatefulSet() {
    const { template } = this;
    const revision = this.nowMs >= this.observedAtMs ? template : undefined;
    return this.#call(() => ({ replicas: this.pods.length, template, revision }));
  }

  async readPod(name: string) {
    return this.#call(() => this.#describe(this.pods[ordinalOf(name)]!));
  }

  async evict(name: string, uid: string) {
    return this.#call(() => {
      const predecessor = this.pods[ordinalOf(name)]!;
      const pod = this.#describe(predecessor);
      if (pod?.uid !== uid || pod.state === 'terminating') return false;
      const others = this.pods.filter((each) => each !== predecessor);
      if (pod.state !== 'pending' && others.some((each) => !this.#isReady(each))) {
        if (this.hasBudget) return false;
        this.secondLosses.push(name);
      }
      const next = { uid: `${uid}+`, revision: this.template, sinceMs: this.nowMs, predecessor };
      this.pods[ordinalOf(name)] = next;
      this.evicted.push(name);
      return true;
    });
  }

  #call<T>(effect: () => T): T {
    this.onCall();
    const result = effect();
    this.onCall();
    return result;
  }

  #describe(pod: FakePod): Pod | undefined {
    const { uid, revision, predecessor } = pod;
    const ageMs = this.nowMs - pod.sinceMs;
    if (ageMs < TERMINATING_MS)
      return { uid: predecessor!.uid, revision: predecessor!.revision, state: 'terminating' };
    if (ageMs < CREATED_MS) return undefined;
    if (ageMs < STARTED_MS || revision === 'missing') return { uid, revision, state: 'pending' };
    return { uid, revision, state: this.#isReady(pod) ? 'ready' : 'unready' };
  }

  /** No pod is ready without a quorum. */
  #isReady(pod: FakePod): boolean {
    const isUp = ({ sinceMs, revision, isCrashing }: FakePod) =>
      this.nowMs - sinceMs >= READY_MS && !isCrashing && !['broken', 'missing'].includes(revision);
    return isUp(pod) && 2 * this.pods.filter(isUp).length > this.pods.length;
  }
}

function ordinalOf(name: string): number {
  return Number(name.slice('kv-'.length));
}
