/** Starts the programs of scripts/jobs/load/ in pods on the machine m8, which no drill harms. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { inRoot } from '../build/files.js';
import { JobCounter } from '../jobs/counter.js';
import { IMAGE, linesOfManual, LOAD_IMAGE, RECIPE, releaseLine, until } from './lab.js';

const PLACEMENT = { nodeName: 'm8', terminationGracePeriodSeconds: 2 };
const CODE = { name: 'load', configMap: { name: 'load' } };
const CODE_MOUNT = { name: 'load', mountPath: '/app/load' };

async function provideCode(release) {
  const create = `kubectl create configmap load --from-file=${inRoot('scripts/jobs/load')}`;
  await release.type(`kubectl get configmap load || ${create}`);
}

function countJobs(release, names, pod, container) {
  return new JobCounter(names, {
    readLog: () => release.logOf(pod, `container=${container}`),
    release: (count) =>
      release.type(`kubectl exec ${pod} --container=${container} -- ${releaseLine(count)}`),
  }).begin();
}

/** Follows the guide's first recipe, with one pod of deploy/kubernetes-sidecar.yaml. */
export async function startShop(release, names = RECIPE) {
  const path = join(release.directory, 'deploy/kubernetes-sidecar.yaml');
  const patch = {
    spec: {
      replicas: 1,
      template: {
        spec: {
          ...PLACEMENT,
          initContainers: [
            { name: 'omnikv-redis', image: IMAGE, env: [{ name: 'NODES', value: release.name }] },
          ],
          containers: [
            {
              name: 'shop',
              image: LOAD_IMAGE,
              command: ['sh', 'run.sh', ...names],
              volumeMounts: [CODE_MOUNT],
            },
          ],
          volumes: [CODE],
        },
      },
    },
  };
  const flags = `--local --filename=- --output=yaml --patch='${JSON.stringify(patch)}'`;
  writeFileSync(path, await release.type(`kubectl patch ${flags}`, { input: readFileSync(path) }));
  await provideCode(release);
  const lines = linesOfManual('kubernetes.md', 'kubernetes-sidecar.yaml').join('\n');
  await release.type(lines.replaceAll('jobs-0', `${release.name}-0`));
  return await jobsOfShop(release, names);
}

export async function jobsOfShop(release, names = RECIPE) {
  const { metadata } = await until('the pod of the shop', async () =>
    (await release.pods('shop')).find((pod) => pod.metadata.deletionTimestamp === undefined),
  );
  return await countJobs(release, names, metadata.name, 'shop');
}

/** Starts loads that connect to the nodes' own gateways. They share a pod, and so the Service's affinity. */
export async function startDirectClients(release, names) {
  const pods = [0, 1, 2].map((ordinal) => `jobs-${ordinal}.jobs.${release.namespace}.svc`);
  const container = {
    name: 'direct',
    image: LOAD_IMAGE,
    command: ['sh', 'run.sh', ...names],
    env: [
      { name: 'SERVICE', value: 'jobs-redis' },
      { name: 'SEEDS', value: pods.join() },
      { name: 'CA_FILE', value: '/etc/jobs/ca.pem' },
      { name: 'REDIS_PASSWORD', valueFrom: { secretKeyRef: { name: 'jobs', key: 'password' } } },
    ],
    volumeMounts: [CODE_MOUNT, { name: 'ca', mountPath: '/etc/jobs' }],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  };
  const spec = {
    ...PLACEMENT,
    enableServiceLinks: false,
    securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [container],
    volumes: [CODE, { name: 'ca', configMap: { name: 'jobs-ca' } }],
  };
  await provideCode(release);
  await release.type(linesOfManual('kubernetes.md', 'configmap jobs-ca').join('\n'));
  const input = JSON.stringify({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'direct' },
    spec,
  });
  await release.type('kubectl create --filename=-', { input });
  return await countJobs(release, names, 'direct', 'direct');
}
