/** A rescue shares its container's memory limit with the node, whose store is full. */

import assert from 'node:assert/strict';

import {
  COMPOSE,
  destroy,
  removeContainers,
  startArchiver,
  startNodes,
  type,
} from '../containers.js';
import { IMAGE, until } from '../lab.js';

const CONTAINER = 'omnikv-db1-1';
const LIMIT = 'docker update --memory 1g --memory-swap 1g';

/** Writes values of 1 kB that do not compress, until the store rejects one. */
const FILL = `const socket = net.connect('run/redis.sock');
  const replies = readline.createInterface({ input: socket })[Symbol.asyncIterator]();
  const pair = () => crypto.randomUUID() + ' ' + require('crypto').randomBytes(750).toString('base64');
  const fill = async () => {
    socket.write('MSET ' + Array.from({ length: 50 }, pair).join(' ') + '\\n');
    const { value } = await replies.next();
    if (value === '+OK') return fill();
    console.log(value);
    process.exit();
  };
  for (let each = 0; each < 8; each++) fill();`;
const COUNT = `net.connect('run/redis.sock').end('DBSIZE\\n').pipe(process.stdout)`;

/** The program has a container of its own, so it uses none of the node's memory. */
function besideNode(program) {
  const flags = `--rm --interactive --volumes-from ${CONTAINER} --entrypoint node`;
  return type(`docker run ${flags} ${IMAGE} --eval "$(cat)"`, { input: program });
}

const countKeys = () =>
  until('the number of keys', async () => /^:(\d+)/.exec(await besideNode(COUNT))?.[1]);

/** A container that the kernel has killed starts again with a new count of kills. */
async function assertNoKill() {
  const control = await type(
    `docker exec ${CONTAINER} cat /sys/fs/cgroup/memory/memory.oom_control`,
  );
  assert.match(control, /^oom_kill 0$/m);
  assert.equal(await type(`docker inspect --format '{{.RestartCount}}' ${CONTAINER}`), '0');
}

export async function* fullStore() {
  await startNodes();
  await type(`${LIMIT} omnikv-db{1,2,3}-1 && ${COMPOSE} restart && ${COMPOSE} up --detach --wait`);
  const { archive, untilArchived } = await startArchiver();
  assert.match(await besideNode(FILL), /MISCONF.*memory/);
  const count = await countKeys();
  await untilArchived();
  const rescue = `docker exec -i ${CONTAINER} omnikv rescue --stdin --yes`;

  await destroy(['db2', 'db3']);
  await type(`${rescue} </shared/bucket.env`);
  assert.equal(await countKeys(), count);
  await assertNoKill();
  yield `a survivor with ${count} values of 1 kB, which fill its store, is rescued within 1 GiB`;

  await type('docker rm --force backup');
  await destroy(['db1']);
  await type(`${COMPOSE} create db1 && ${LIMIT} ${CONTAINER} && docker start ${CONTAINER}`);
  await type(
    `cat saved/tls/ca.{pem,key} /shared/bucket.env | ${rescue} ${archive} --advertise db1`,
  );
  assert.equal(await countKeys(), count);
  await assertNoKill();
  yield 'its archive is rescued in an empty container within 1 GiB';
  await removeContainers();
}
