/** The three calls of an update, sent to the API server with the pod's service account. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import * as z from 'zod/mini';

import type { KubernetesApi, Pod } from './update-pods.ts';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const TEMPLATE_ANNOTATION = 'omnikv/template';
const TIMEOUT_MS = 15_000;
const NOT_FOUND = 404;
/** The pod has another uid than the eviction names. */
const CONFLICT = 409;
/** The disruption budget and the API server's rate limit both answer with this status. */
const TOO_MANY_REQUESTS = 429;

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

const BUDGET_FAILURE = z.object({
  details: z.object({ causes: z.array(z.object({ reason: z.optional(z.string()) })) }),
});

interface Response {
  readonly status: number;
  readonly content: string;
}

/** Sends a POST if there is a body, and otherwise a GET. */
type Send = (path: string, body?: object) => Promise<Response>;

export function inClusterApi(namespace: string, send: Send = sendToServer): KubernetesApi {
  const read = async (path: string): Promise<unknown> => {
    const response = await send(path);
    return response.status === NOT_FOUND ? undefined : bodyOf(path, response);
  };
  const pods = `/api/v1/namespaces/${namespace}/pods`;
  return {
    async readStatefulSet(name) {
      const body = await read(`/apis/apps/v1/namespaces/${namespace}/statefulsets/${name}`);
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
      const body = await read(`${pods}/${name}`);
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
      const path = `${pods}/${name}/eviction`;
      const response = await send(path, eviction);
      if ([NOT_FOUND, CONFLICT].includes(response.status) || isHeldByBudget(response)) return false;
      bodyOf(path, response);
      return true;
    },
  };
}

function stateOf({ metadata, status }: z.infer<typeof POD>): Pod['state'] {
  if (metadata.deletionTimestamp !== undefined) return 'terminating';
  if (status.phase === 'Pending') return 'pending';
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  return ready?.status === 'True' ? 'ready' : 'unready';
}

function isHeldByBudget({ status, content }: Response): boolean {
  // The rate limit answers in plain text.
  if (status !== TOO_MANY_REQUESTS || !content.startsWith('{')) return false;
  const { data } = BUDGET_FAILURE.safeParse(JSON.parse(content));
  return data?.details.causes.some(({ reason }) => reason === 'DisruptionBudget') ?? false;
}

/** Throws for a failure. */
function bodyOf(path: string, { status, content }: Response): unknown {
  if (status < 300) return JSON.parse(content);
  const what = status === TOO_MANY_REQUESTS ? 'is throttled' : `has the status ${status}`;
  throw new Error(`${path} ${what}: ${content.trim()}`);
}

async function sendToServer(path: string, body?: object): Promise<Response> {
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
  return { status: response.statusCode ?? 0, content: await text(response) };
}
