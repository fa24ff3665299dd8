/** The nodes of deploy/compose.yaml on the machine `docker`, and an application beside them. */

import { JobCounter } from '../jobs/counter.js';
import {
  IMAGE,
  lab,
  linesOfManual,
  LOAD_IMAGE,
  on,
  RECIPE,
  releaseLine,
  untilSecured,
} from './lab.js';

export const COMPOSE = 'docker compose -f deploy/compose.yaml';

/** Each call has a new shell, in the copy of the checkout. */
export const type = (lines, options) => on('docker', `cd /shared/current\n${lines}`, options);

export function removeContainers() {
  return type(`docker ps --all --quiet | xargs --no-run-if-empty docker rm --force --volumes
    docker volume prune --all --force && docker network prune --force
    rm -rf deploy/.env saved && docker image rm --force omnikv`);
}

export const linesToStart = () => linesOfManual('deploy.md', 'compose.yaml up').join('\n');

export async function startNodes() {
  await removeContainers();
  return await type(linesToStart());
}

/** Deletes the containers of these nodes, with their volumes. */
export function destroy(names) {
  return type(`docker rm --force ${names.map((name) => `omnikv-${name}-1`).join(' ')}
    docker volume rm ${names.map((name) => `omnikv_${name}`).join(' ')}`);
}

/** Starts an archiver with a bucket, and copies the authority to saved/tls. */
export async function startArchiver(members = ['db1', 'db2', 'db3']) {
  const archive = `s3://acme-backups/compose-${Date.now()}`;
  await lab('bucket');
  await type(`mkdir saved && ${COMPOSE} exec db1 tar -c tls | tar -C saved -x
    docker run --detach --name backup --network omnikv_default --env-file deploy/.env --env-file /shared/bucket.env \\
      ${IMAGE} backup ${archive} --follow --members ${members.join()}`);
  const untilArchived = () => untilSecured(() => type(`${COMPOSE} exec db1 omnikv status || true`));
  return { archive, untilArchived };
}

/** The application shares the network of its gateway's container, as it does in a pod. */
export async function startShop() {
  const gateway = `--network omnikv_default --volume shop:/var/lib/omnikv ${IMAGE}`;
  await type(`${COMPOSE} exec db1 omnikv invite writer shop |
      docker run --rm --interactive ${gateway} join --token-file - --redis 6379 --no-start
    docker run --detach --name gateway ${gateway} redis
    export REDIS_PASSWORD=$(docker exec gateway cat config/gateway.password)
    docker run --detach --name shop --network container:gateway --env REDIS_PASSWORD \\
      --env REDIS_URL=redis://default:$REDIS_PASSWORD@127.0.0.1:6379 \\
      --volume /repo/scripts/jobs/load:/app/load:ro ${LOAD_IMAGE} sh run.sh ${RECIPE.join(' ')}`);
  return await new JobCounter(RECIPE, {
    readLog: () => type('docker logs --timestamps shop'),
    release: (count) => type(`docker exec shop ${releaseLine(count)}`),
  }).begin();
}
