/**
 * Replaces the outdated pods of a StatefulSet, and never takes a pod down while another is down (N62).
 *
 * Every step follows from what the API server reports at that moment, so an update that was killed
 * continues when it is run again. The disruption budget checks each eviction a second time, because
 * a pod may fail between the report and the eviction.
 */

import { reasonOf } from '../../../core/base/errors.ts';
import { formatDuration } from '../../../core/base/text.ts';

export interface StatefulSet {
  readonly replicas: number;
  /** The chart's hash of the pod template. */
  readonly template: string | undefined;
  /** The revision of new pods; undefined until the controller has seen the latest change. */
  readonly revision: string | undefined;
}

export interface Pod {
  readonly uid: string;
  readonly revision: string | undefined;
  /** A `pending` pod has started no container, so it cannot be a part of the quorum. */
  readonly state: 'ready' | 'unready' | 'pending' | 'terminating';
}

/** A read returns undefined if the object does not exist. Any call may reject. */
export interface KubernetesApi {
  readStatefulSet(name: string): Promise<StatefulSet | undefined>;
  readPod(name: string): Promise<Pod | undefined>;
  /** Evicts the pod if it still has this uid. Returns false if the budget or the uid prevents it. */
  evict(name: string, uid: string): Promise<boolean>;
}

export interface UpdateOptions {
  readonly name: string;
  readonly namespace: string;
  /** The hash of the template that this update was rendered with. */
  readonly template: string;
  /** How long to wait without progress. */
  readonly timeoutMs: number;
  readonly api: KubernetesApi;
  readonly nowMs: () => number;
  readonly sleep: (durationMs: number) => Promise<void>;
  readonly log: (line: string) => void;
}

export interface UpdateResult {
  readonly kind: 'updated' | 'superseded' | 'failed';
  readonly message: string;
}

type Step =
  | UpdateResult
  | { readonly kind: 'evicted'; readonly pod: string }
  | { readonly kind: 'waiting'; readonly reason: string; readonly advice?: string };

interface NamedPod extends Partial<Pod> {
  readonly name: string;
}

const POLL_MS = 1_000;
/**
 * How long all pods must stay ready before the next eviction. This exposes a pod that crashes soon
 * after its start, and gives the Service time to list a new pod.
 */
const SETTLING_MS = 5_000;

export async function updatePods(options: UpdateOptions): Promise<UpdateResult> {
  const { nowMs, sleep, log, timeoutMs } = options;
  const update = new Update(options);
  let progressAtMs = nowMs();
  let lastReason = '';
  for (;;) {
    const step = await update.step().catch((error: unknown): Step => {
      update.unsettle();
      return { kind: 'waiting', reason: `the API server: ${reasonOf(error)}` };
    });
    if (step.kind === 'evicted') {
      log(`evicted ${step.pod}`);
      progressAtMs = nowMs();
    } else if (step.kind !== 'waiting') return step;
    else if (nowMs() - progressAtMs >= timeoutMs) {
      const message = `gave up after waiting ${formatDuration(timeoutMs)} for ${step.reason}`;
      return { kind: 'failed', message: `${message}. ${step.advice ?? ''}`.trim() };
    } else if (step.reason !== lastReason) log(`waiting for ${(lastReason = step.reason)}`);
    await sleep(POLL_MS);
  }
}

class Update {
  readonly #options: UpdateOptions;
  #hasSeenTemplate = false;
  #allReadySinceMs: number | undefined;

  constructor(options: UpdateOptions) {
    this.#options = options;
  }

  unsettle(): void {
    this.#allReadySinceMs = undefined;
  }

  async step(): Promise<Step> {
    const { api, name, template } = this.#options;
    const set = await api.readStatefulSet(name);
    if (set?.template !== template) {
      return this.#hasSeenTemplate
        ? { kind: 'superseded', message: `the StatefulSet ${name} no longer has this template` }
        : { kind: 'waiting', reason: `the StatefulSet ${name} to have the template ${template}` };
    }
    this.#hasSeenTemplate = true;
    if (set.revision === undefined) return { kind: 'waiting', reason: 'the controller' };
    const pods = await readPods(api, name, set);
    const down = pods.filter(({ state }) => state !== 'ready');
    const outdated = pods.filter(({ revision }) => revision !== set.revision);
    if (down.length > 0) return await this.#stepWithout(down, outdated);
    const nowMs = this.#options.nowMs();
    if (nowMs - (this.#allReadySinceMs ??= nowMs) < SETTLING_MS)
      return { kind: 'waiting', reason: 'all pods to stay ready' };
    if (outdated[0] !== undefined) return await this.#evict(outdated[0]);
    return { kind: 'updated', message: `all pods are ready, with the revision ${set.revision}` };
  }

  /**
   * The update may be what heals a pod that is down. An unready pod may still vote, so it is evicted
   * only if all others are ready. Every outdated pending pod is evicted without waiting, because none
   * can become ready until a quorum runs.
   */
  async #stepWithout(down: readonly NamedPod[], outdated: readonly NamedPod[]): Promise<Step> {
    this.unsettle();
    const candidates = down.filter((pod) => outdated.includes(pod));
    const next = candidates.find(({ state }) => {
      return state === 'pending' || (state === 'unready' && down.length === 1);
    });
    if (next !== undefined) return await this.#evict(next);
    const kubectl = `kubectl -n ${this.#options.namespace}`;
    const stuck = candidates.filter(({ state }) => state === 'unready');
    const advice =
      stuck.length > 0
        ? `No pod is evicted while several are down. If the new template repairs them, run ${kubectl} delete pod ${namesOf(stuck, ' ')}`
        : `No other pod was evicted meanwhile. See ${kubectl} describe pod ${down[0]!.name}, and its log`;
    return { kind: 'waiting', reason: `${namesOf(down, ' and ')} to be ready`, advice };
  }

  async #evict({ name, uid }: NamedPod): Promise<Step> {
    if (!(await this.#options.api.evict(name, uid!)))
      return { kind: 'waiting', reason: `the disruption budget to allow the eviction of ${name}` };
    this.unsettle();
    return { kind: 'evicted', pod: name };
  }
}

/** Says why the pods do not run this template, or returns undefined if all do. */
export async function findOutdated(
  options: Pick<UpdateOptions, 'api' | 'name' | 'template'>,
): Promise<string | undefined> {
  const { api, name, template } = options;
  const set = await api.readStatefulSet(name);
  if (set?.template !== template) return `the StatefulSet ${name} lacks this release's template`;
  if (set.revision === undefined) return `the controller has not yet seen the template of ${name}`;
  // A pod that is missing will be created from the current template.
  const outdated = (await readPods(api, name, set)).filter(
    ({ uid, revision }) => uid !== undefined && revision !== set.revision,
  );
  if (outdated.length === 0) return undefined;
  return `${namesOf(outdated, ' and ')} ${outdated.length === 1 ? 'has' : 'have'} an outdated template`;
}

function readPods(api: KubernetesApi, name: string, set: StatefulSet): Promise<NamedPod[]> {
  const names = Array.from({ length: set.replicas }, (_, ordinal) => `${name}-${ordinal}`);
  return Promise.all(names.map(async (pod) => ({ name: pod, ...(await api.readPod(pod)) })));
}

function namesOf(pods: readonly NamedPod[], separator: string): string {
  return pods.map(({ name }) => name).join(separator);
}
