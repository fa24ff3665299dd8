/** The chart's update Job never takes a second pod down (N62). */

import { describe, expect, it } from 'vitest';

import {
  findOutdated,
  type KubernetesApi,
} from '../../../../src/features/hosts/kubernetes/update-pods.ts';
import { FakeKubernetes, TIMEOUT_MS } from '../../../support/fake-kubernetes.ts';

/** The update must be safe by itself, so the budget does not protect the pods here. */
function unprotected(options?: ConstructorParameters<typeof FakeKubernetes>[0]): FakeKubernetes {
  const cluster = new FakeKubernetes(options);
  cluster.hasBudget = false;
  return cluster;
}

/** Runs an update until its process is killed before or after a call. Returns false if it ended first. */
async function killAt(cluster: FakeKubernetes, step: number): Promise<boolean> {
  let count = 0;
  return await new Promise((resolve) => {
    const guard = async <T>(call: () => Promise<T>): Promise<T> => {
      const result = count++ < step ? await call() : undefined;
      if (count++ < step) return result as T;
      resolve(true);
      return await new Promise(() => undefined);
    };
    const api: KubernetesApi = {
      readStatefulSet: () => guard(() => cluster.readStatefulSet()),
      readPod: (name) => guard(() => cluster.readPod(name)),
      evict: (name, uid) => guard(() => cluster.evict(name, uid)),
    };
    void cluster.update('new', api).then(() => resolve(false));
  });
}

describe('an update', () => {
  it.each([1, 3, 5])('replaces each of %i pods once, one at a time', async (replicas) => {
    const cluster = unprotected({ replicas });
    expect((await cluster.update()).kind).toBe('updated');
    expect(cluster.evicted).toEqual(cluster.pods.map((_, at) => `kv-${at}`));
    expect(cluster.secondLosses).toEqual([]);
  });

  it('evicts nothing if the pods are current', async () => {
    const cluster = unprotected({ from: 'new' });
    expect([(await cluster.update()).kind, cluster.evicted]).toEqual(['updated', []]);
  });

  it('ends the same way if it is killed at any step and run again, and begins with the pod that is down', async () => {
    let step = 0;
    for (let wasKilled = true; wasKilled; step++) {
      const cluster = unprotected();
      cluster.pods[1]!.isCrashing = true;
      wasKilled = await killAt(cluster, step);
      expect((await cluster.update()).kind).toBe('updated');
      expect([cluster.evicted, cluster.secondLosses]).toEqual([['kv-1', 'kv-0', 'kv-2'], []]);
    }
    expect(step).toBeGreaterThan(100);
  });

  it('evicts no pod twice if any call fails, also after it has taken effect', async () => {
    for (let failing = 0, count = Infinity; failing < count; failing++) {
      const cluster = unprotected();
      count = 0;
      cluster.onCall = () => {
        if (count++ === failing) throw new Error('connection reset');
      };
      expect((await cluster.update()).kind).toBe('updated');
      expect([cluster.evicted, cluster.secondLosses]).toEqual([['kv-0', 'kv-1', 'kv-2'], []]);
    }
  });

  it('takes no second pod down if any pod fails for a while at any time', async () => {
    for (let atMs = 0; atMs < 50_000; atMs += 1_000) {
      for (const ordinal of [0, 1, 2]) {
        const cluster = unprotected();
        cluster.onTick = () => {
          if (cluster.nowMs === atMs) cluster.pods[ordinal]!.isCrashing = true;
          if (cluster.nowMs === atMs + 20_000) cluster.pods[ordinal]!.isCrashing = false;
        };
        expect((await cluster.update()).kind).toBe('updated');
        expect([cluster.revisions, cluster.secondLosses]).toEqual([['new', 'new', 'new'], []]);
      }
    }
  });

  it('waits for the budget if a pod fails between a read and the eviction', async () => {
    const cluster = new FakeKubernetes();
    const api: KubernetesApi = {
      readStatefulSet: () => cluster.readStatefulSet(),
      readPod: (name) => cluster.readPod(name),
      evict: (name, uid) => {
        if (cluster.evicted.length === 0) cluster.pods[2]!.isCrashing = true;
        return cluster.evict(name, uid);
      },
    };
    expect((await cluster.update('new', api)).kind).toBe('updated');
    expect(cluster.evicted).toEqual(['kv-2', 'kv-0', 'kv-1']);
  });

  it.each(['broken', 'missing'])(
    'names the first pod of a %s image, and evicts no other',
    async (to) => {
      const cluster = unprotected({ to });
      for (let attempt = 0; attempt < 2; attempt++) {
        expect(await cluster.update()).toEqual({
          kind: 'failed',
          message: expect.stringMatching(
            /for kv-0 to be ready.* kubectl -n shop describe pod kv-0/,
          ),
        });
      }
      expect(cluster.evicted).toEqual(['kv-0']);
      cluster.template = 'old';
      expect([(await cluster.update()).kind, cluster.evicted]).toEqual([
        'updated',
        ['kv-0', 'kv-0'],
      ]);
    },
  );

  it('stops at a pod that fails just after it was ready', async () => {
    const cluster = unprotected();
    cluster.onTick = () => {
      const [first] = cluster.pods;
      if (first!.revision === 'new') first!.isCrashing = cluster.nowMs - first!.sinceMs > 11_000;
    };
    expect([(await cluster.update()).kind, cluster.evicted]).toEqual(['failed', ['kv-0']]);
  });

  it('replaces all pods that have never started, although one alone has no quorum', async () => {
    const cluster = new FakeKubernetes({ from: 'missing' });
    expect([(await cluster.update()).kind, cluster.evicted.length]).toEqual(['updated', 3]);
  });

  it('evicts no running pod without a quorum, and says what to do', async () => {
    const cluster = unprotected({ from: 'broken' });
    const { kind, message } = await cluster.update();
    expect([kind, cluster.evicted]).toEqual(['failed', []]);
    expect(message).toContain('kubectl -n shop delete pod kv-0 kv-1 kv-2');
  });

  it('waits until the StatefulSet has its template, and the controller has seen it', async () => {
    const cluster = unprotected({ to: 'old' });
    cluster.observedAtMs = 40_000;
    cluster.onTick = () => {
      if (cluster.nowMs === 20_000) cluster.template = 'new';
      if (cluster.nowMs === 40_000) expect(cluster.evicted).toEqual([]);
    };
    expect([(await cluster.update('new')).kind, cluster.evicted.length]).toEqual(['updated', 3]);
  });

  it('evicts nothing more once another template has replaced its own', async () => {
    const cluster = unprotected();
    cluster.onTick = () => void (cluster.evicted.length > 0 && (cluster.template = 'newer'));
    expect((await cluster.update('new')).kind).toBe('superseded');
    expect([(await cluster.update('new')).kind, cluster.evicted]).toEqual(['failed', ['kv-0']]);
  });

  it("fails with the API server's error if that lasts", async () => {
    const cluster = unprotected();
    cluster.onCall = () => {
      throw new Error('forbidden');
    };
    expect((await cluster.update()).message).toContain('the API server: forbidden');
    expect(cluster.nowMs).toBe(TIMEOUT_MS);
  });
});

describe('helm test', () => {
  it('names each outdated pod, and finds none after the update', async () => {
    const api = new FakeKubernetes();
    const check = () => findOutdated({ api, name: 'kv', template: 'new' });
    expect(await check()).toBe('kv-0 and kv-1 and kv-2 have an outdated template');
    await api.update();
    expect(await check()).toBeUndefined();
  });

  it('fails if the StatefulSet has the template of another revision', async () => {
    const api = new FakeKubernetes({ from: 'new' });
    expect(await findOutdated({ api, name: 'kv', template: 'old' })).toContain('lacks');
  });
});
