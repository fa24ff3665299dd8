/** Five containers of Compose, for disasters.js. Their archiver has a container that is never lost. */

import { readFileSync } from 'node:fs';

import * as docker from '../../containers.js';
import { converse, lab } from '../../lab.js';

const { COMPOSE, type } = docker;
const HOSTS = ['db1', 'db2', 'db3', 'db4', 'db5'];
const UP = 'docker compose -f deploy/compose-5.yaml up --detach';

const containersOf = (places) => places.map((place) => `omnikv-${HOSTS[place]}-1`).join(' ');

/** The manual's file with two more services. */
function withFiveNodes(text) {
  const added = HOSTS.slice(3);
  const serviceOf = (host) => /^ {2}db2:\n(?: {4}.*\n)+/m.exec(text)[0].replaceAll('db2', host);
  const volumes = added.map((host) => `  ${host}:\n`).join('');
  return text
    .replace('db1,db2,db3', HOSTS.join())
    .replace(/^volumes:\n/m, `${added.map(serviceOf).join('')}$&${volumes}`);
}

export class ContainerSite {
  program = 'docker';
  #archive;

  async start() {
    await docker.removeContainers();
    const input = withFiveNodes(`${await type('cat deploy/compose.yaml')}\n`);
    await type('cat > deploy/compose-5.yaml', { input });
    await type(docker.linesToStart().replace(`${COMPOSE} up --detach`, UP));
    const { archive, untilArchived } = await docker.startArchiver(HOSTS);
    this.#archive = archive;
    const jobs = await docker.startShop();
    await untilArchived();
    return jobs;
  }

  hostOf(place) {
    return HOSTS[place];
  }

  omnikv(place, line) {
    return type(`docker exec ${containersOf([place])} omnikv ${line}`);
  }

  /** A line for another host has a placeholder for its container. */
  runsOn(line) {
    return !line.includes('CONTAINER');
  }

  converse(line, answers) {
    return converse(line, answers, { prefix: ['lab', 'on', 'docker'] });
  }

  async secrets() {
    return readFileSync(await lab('bucket'), 'utf8');
  }

  placeOfArchiver() {
    return 0;
  }

  moveLostArchiver() {}

  removeLast() {
    return this.omnikv(0, `member remove ${HOSTS.at(-1)}`);
  }

  lose(places) {
    return type(`docker kill ${containersOf(places)}`);
  }

  bringBack(places) {
    return type(`docker start ${containersOf(places)}`);
  }

  /** Docker forgets a container's exit status when it restarts it. */
  async lastExitOf(place) {
    const log = await type(`docker logs ${containersOf([place])} 2>&1`);
    return Number(log.match(/(?<="event":"fatal".*"exit":)\d+/g)?.at(-1));
  }

  /** The rescue says to start each node with its usual command line and an empty directory. */
  async addAgain(places) {
    const hosts = places.map((place) => HOSTS[place]);
    await docker.destroy(hosts);
    await type(`${UP} ${hosts.join(' ')}`);
  }

  saveAuthority() {
    return type(`docker exec ${containersOf([0])} tar -c tls | tar -C saved -x`);
  }

  async restoreArchive() {
    await this.addAgain([0]);
    const secrets = 'saved/tls/ca.pem saved/tls/ca.key /shared/bucket.env';
    const rescue = `omnikv rescue ${this.#archive} --advertise db1 --stdin --yes`;
    await type(`cat ${secrets} | docker exec -i ${containersOf([0])} ${rescue}`);
    return { commandCount: 2, returning: [1, 2, 3, 4] };
  }

  async close() {
    await docker.removeContainers();
    await type('rm deploy/compose-5.yaml');
  }
}
