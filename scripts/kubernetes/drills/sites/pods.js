/** A release of five pods, each on a machine of its own, for disasters.js. */

import assert from 'node:assert/strict';

import { startShop } from '../../application.js';
import { lab, linesOfManual, until } from '../../lab.js';
import { Release } from '../../release.js';
import { commandsIn, PAGE } from '../emergencies.js';

const PLACES = [0, 1, 2, 3, 4];

export class PodSite {
  program = 'kubectl';
  #release;
  /** The machines that are off, by the place of the pod that they had. */
  #off = new Map();

  async start() {
    const release = (this.#release = await Release.create('jobs', 'shop'));
    for (const number of ['4', '5']) await lab('machine', number);
    await release.installAsInGuide([await release.createKey(), 'replicas=5']);
    await release.untilArchived();
    return await startShop(release);
  }

  hostOf(place) {
    return `jobs-${place}`;
  }

  omnikv(place, line) {
    return this.#release.exec(place, `omnikv ${line}`);
  }

  runsOn(line, place) {
    return line.includes(` ${this.hostOf(place)} `);
  }

  converse(line, answers) {
    return this.#release.converse(line, answers);
  }

  secrets() {
    return this.#release.type('cat backup.key bucket.env');
  }

  async #machineOf(suffix) {
    return (await this.#release.pod(suffix))?.spec.nodeName;
  }

  async placeOfArchiver() {
    const machines = await Promise.all(PLACES.map((place) => this.#machineOf(place)));
    return machines.indexOf(await this.#machineOf('backup-0'));
  }

  async moveLostArchiver(place) {
    const line = await until('omnikv status to name the archiver', async () => {
      const status = await this.#release.report(place, 'status');
      return /kubectl [^\n]*? delete pod jobs-backup-0 --force/.exec(status)?.[0];
    });
    await this.#release.type(line);
  }

  /** The chart has no even size, so a release has a half only while it shrinks. This is the guide's first step. */
  async removeLast() {
    const { nodes } = await this.#release.omnikv(0, 'member list');
    const { pid } = nodes.findLast(({ address }) => address.startsWith('jobs-4.'));
    await this.omnikv(0, `member remove ${pid}`);
  }

  async lose(places) {
    const running = places.filter((place) => !this.#off.has(place));
    for (const place of running) this.#off.set(place, await this.#machineOf(place));
    await Promise.all(running.map((place) => lab('power-off', this.#off.get(place))));
  }

  async bringBack(places) {
    for (const place of places) {
      await lab('power-on', this.#off.get(place));
      this.#off.delete(place);
    }
  }

  async lastExitOf(place) {
    const [{ state, lastState }] = (await this.#release.pod(place)).status.containerStatuses;
    return (state.terminated ?? lastState.terminated)?.exitCode;
  }

  /** After a lost cluster there is nothing to type, because the page's last command adds the pods. */
  async addAgain(_places, output) {
    if (output === '') return;
    const lines = commandsIn(output, 'kubectl');
    assert.equal(lines.length, 2, output);
    await lab('volumes');
    await this.#release.type(lines.join('\n'));
  }

  saveAuthority() {
    return this.#release.type('kubectl exec jobs-0 -- tar -c tls | tar -x');
  }

  /** The page's commands delete every claim, so the machines return without a node. */
  async restoreArchive() {
    const release = this.#release;
    const lines = linesOfManual(PAGE, '--replicas=0').map((line) =>
      line
        .replace('s3://acme-backups/jobs', release.archive)
        .replace(/(\S*jobs-)2\b/, (all, start) => `${all} ${start}3 ${start}4`)
        .replace('--replicas=3', '--replicas=5'),
    );
    await lab('volumes');
    for (const line of lines) {
      await release.type(line);
      if (line.includes('delete pvc')) await this.bringBack(PLACES);
    }
    return { commandCount: lines.length, returning: [] };
  }

  close() {
    return this.#release.close();
  }
}
