/** The commands of the guide for Docker. */

import assert from 'node:assert/strict';

import { COMPOSE, removeContainers, startNodes, startShop, type } from '../containers.js';
import { linesOfManual, on, until } from '../lab.js';

/** Sends inline commands to a port of the Docker host, and returns the replies. */
function ask(port, commands) {
  return on(
    'docker',
    `exec 3<>/dev/tcp/127.0.0.1/${port}; printf '${commands}\\nQUIT\\n' >&3; cat <&3`,
  );
}

export async function* compose() {
  await startNodes();
  const jobs = await startShop();
  const ids = await type(`${COMPOSE} ps --quiet`);
  const [createToken, up] = linesOfManual('deploy.md', 'compose.yaml up');
  await assert.rejects(type(createToken), /cannot overwrite/);
  await type(up);
  assert.equal(await type(`${COMPOSE} ps --quiet`), ids);
  yield 'Compose builds the image and starts three nodes, and a new shell keeps their token';

  for (const name of ['db1', 'db2', 'db3']) await type(`${up} --force-recreate ${name}`);
  yield `the containers are replaced one at a time ${await jobs.check()}`;

  const [single] = linesOfManual('deploy.md', 'run --init');
  await type(single.replace('docker run', 'docker run --detach'));
  await until('the single container', async () =>
    (await ask(6379, 'AUTH at-least-16-characters\\nINCR visits')).includes(':1'),
  );
  yield 'one container serves Redis clients at its published port';
  await removeContainers();
}
