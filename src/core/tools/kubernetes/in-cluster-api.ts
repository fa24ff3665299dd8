/** The three calls of an update, sent to the API server with the pod's service account. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import * as z from 'zod/mini';

import type { KubernetesApi, Pod } from './update-pods.js';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const TEMPLATE_ANNOTATION = 'omnikv/template';
const TIMEOUT_MS = 15_000;
/** The pod is gone, has another uid, or is protected by the disruption budget. */
const NOT_EVICTED = [404, 409, 429];

const STRINGS = z.optional(z.record(z.string(), z.string()));

const STATEFUL_SET = z.object({
  metadata: z.object({ generation: z.number(), annotations: STRINGS }),
  spec: z.object({ replicas: z.number() }),
  status: z.object({
    observedGeneration: z.optional(z.number()),
    updateRevision: z.optional(z.string()),
  }),
});

const POD = z.object({
  metadata: z.object({
    uid: z.string(),
    labels: STRINGS,
    deletionTimestamp: z.optional(z.string()),
  }),
  status: z.object({
    phase: z.optional(z.string()),
    conditions: z.optional(z.array(z.object({ type: z.string(), status: z.string() }))),
  }),
});

export function inClusterApi(namespace: string): KubernetesApi {
  const pods = `/api/v1/namespaces/${namespace}/pods`;
  return {
    async readStatefulSet(name) {
      const body = await call(`/apis/apps/v1/namespaces/${namespace}/statefulsets/${name}`, [404]);
      if (body === undefined) return undefined;
      const { metadata, spec, status } = STATEFUL_SET.parse(body);
      const isObserved = status.observedGeneration === metadata.generation;
      return {
        replicas: spec.replicas,
        template: metadata.annotations?.[TEMPLATE_ANNOTATION],
        revision: isObserved ? status.updateRevision : undefined,
      };
    },
    async readPod(name) {
      const body = await call(`${pods}/${name}`, [404]);
      if (body === undefined) return undefined;
      const pod = POD.parse(body);
      const { uid, labels } = pod.metadata;
      return { uid, revision: labels?.['controller-revision-hash'], state: stateOf(pod) };
    },
    async evict(name, uid) {
      const eviction = {
        apiVersion: 'policy/v1',
        kind: 'Eviction',
        metadata: { name, namespace },
        deleteOptions: { preconditions: { uid } },
      };
      return (await call(`${pods}/${name}/eviction`, NOT_EVICTED, eviction)) !== undefined;
    },
  };
}

function stateOf({ metadata, status }: z.infer<typeof POD>): Pod['state'] {
  if (metadata.deletionTimestamp !== undefined) return 'terminating';
  if (status.phase === 'Pending') return 'pending';
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  return ready?.status === 'True' ? 'ready' : 'unready';
}

/** Returns undefined for an `expected` HTTP status, and throws for any other failure. */
async function call(path: string, expected: readonly number[], body?: object): Promise<unknown> {
  // The kubelet replaces the token before it expires, so it is read for each call.
  const token = readFileSync(`${ACCOUNT}/token`, 'utf8');
  const sent = request({
    host: process.env.KUBERNETES_SERVICE_HOST,
    port: process.env.KUBERNETES_SERVICE_PORT,
    path,
    method: body === undefined ? 'GET' : 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    ca: readFileSync(`${ACCOUNT}/ca.crt`),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  // An error after the response has begun also fails the reading of its body.
  sent.on('error', () => undefined).end(body && JSON.stringify(body));
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const [status, content] = [response.statusCode ?? 0, await text(response)];
  if (expected.includes(status)) return undefined;
  if (status >= 300) throw new Error(`${path} has the status ${status}: ${content.trim()}`);
  return JSON.parse(content);
}
