/** The nodes of deploy/compose.yaml on the machine `docker`, and an application beside them. */

import { Jobs, RECIPE } from './jobs.js';
import { IMAGE, linesOfManual, LOAD_IMAGE, on } from './lab.js';

export const COMPOSE = 'docker compose -f deploy/compose.yaml';

/** Each call has a new shell, in the copy of the checkout. */
export const type = (lines, options) => on('docker', `cd /shared/current\n${lines}`, options);

export function removeContainers() {
  return type(`docker ps --all --quiet | xargs --no-run-if-empty docker rm --force --volumes
    docker volume prune --all --force && docker network prune --force
    rm -rf deploy/.env saved && docker image rm --force omnikv`);
}

export async function startNodes() {
  await removeContainers();
  return await type(linesOfManual('deploy.md', 'compose.yaml up').join('\n'));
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
      --volume /repo/scripts/kubernetes/load:/app/load:ro ${LOAD_IMAGE} sh run.sh ${RECIPE.join(' ')}`);
  return await new Jobs(RECIPE, () => type('docker logs --timestamps shop')).begin();
}
