/**
 * Five nodes meet one disaster after another, under BullMQ and Celery. Each is followed by a rotation
 * of the authority, and by the return of the old hosts with their data.
 *
 * A site of sites/ runs the nodes, which it names by their positions from 0 to 4.
 */

import assert from 'node:assert/strict';

import { until } from '../lab.js';
import { commandsIn, pasting } from './emergencies.js';
import { ContainerSite } from './sites/containers.js';
import { PodSite } from './sites/pods.js';

const ALL = [0, 1, 2, 3, 4];
const RETIRED_OR_REMOVED = 78;
const ROTATION = ['rotate', 'switch --yes', 'finish --yes'];

const without = (places, others) => places.filter((place) => !others.includes(place));

class Disasters {
  #site;
  #jobs;
  #members = ALL;
  /** Workers leave no backlog, so these keys show that a rescue keeps the data. */
  #keys = [];

  constructor(site, jobs) {
    this.#site = site;
    this.#jobs = jobs;
  }

  async *loseMajority(survivorCount) {
    const survivors = await this.#withArchiver(survivorCount);
    await this.#addKey(survivors[0]);
    await this.#site.lose(without(ALL, survivors));
    const { rescuer, output } = yield* this.#rescue(survivors, Date.now());
    yield* this.#rebuild(rescuer, without(ALL, survivors), output);
  }

  async *loseAllButStaleNode() {
    const site = this.#site;
    const [other, stale] = await this.#withArchiver(2);
    await site.lose([stale]);
    await this.#jobs.untilWorking();
    await this.#addKey(other);
    await site.lose(without(ALL, [stale]));
    const lostAtMs = Date.now();
    await site.bringBack([stale]);
    const { output } = yield* this.#rescue([stale], lostAtMs);
    assert.match(output, /s3:\S+ ends at index .*, and is used/);
    await site.moveLostArchiver(stale);
    yield* this.#rebuild(stale, without(ALL, [stale]), output);
  }

  async *loseAll() {
    const site = this.#site;
    await site.saveAuthority();
    await this.#addKey(0);
    await site.lose(ALL);
    const lostAtMs = Date.now();
    const { commandCount, returning } = await site.restoreArchive();
    yield `jobs run again after ${commandCount} command(s) ${await this.#jobs.checkAfterRescue(lostAtMs)}`;
    yield* this.#rebuild(0, returning, '');
  }

  /** Five nodes have no half, so one leaves first. */
  async *loseHalf() {
    const site = this.#site;
    await site.removeLast();
    this.#members = ALL.slice(0, -1);
    const survivors = await this.#withArchiver(2);
    const lost = without(this.#members, survivors);
    await this.#addKey(survivors[0]);
    await site.lose(lost);
    // No acknowledged job may be lost.
    const { rescuer, output } = yield* this.#rescue(survivors, 0);
    assert.match(output, /as the same cluster/);
    await this.#rotate(rescuer);
    await site.bringBack(lost);
    // After a rotation, these nodes cannot learn that they were removed.
    for (const place of lost) {
      const isWarned = async () => /A host that answers is not lost/.test(await this.#why(place));
      await until('omnikv why to point to the other half', isWarned);
      await assert.rejects(site.omnikv(place, 'put late 1 --timeout 5s'), /OMNIKV_/);
    }
    yield 'the authority is rotated, and the old half takes no write';
    yield* this.#addAgain(rescuer, lost, output);
  }

  /** Returns this many places, which include that of the archiver's machine if it has a member. */
  async #withArchiver(count) {
    const first = await this.#site.placeOfArchiver();
    return this.#members.toSorted((a, b) => (b === first) - (a === first)).slice(0, count);
  }

  async #addKey(place) {
    this.#keys.push(`before-disaster-${this.#keys.length + 1}`);
    await this.#site.omnikv(place, `put ${this.#keys.at(-1)} kept`);
    await this.#untilArchived(place);
  }

  #why(place) {
    return this.#site.omnikv(place, 'why 2>&1').catch(({ stdout }) => stdout);
  }

  async *#rescue(survivors, lostAtMs) {
    const site = this.#site;
    const { rescuer, line } = await until('omnikv why to advise a rescue', async () => {
      for (const place of survivors) {
        const lines = commandsIn(await this.#why(place), site.program);
        const own = lines.find((each) => each.includes('rescue') && site.runsOn(each, place));
        if (own !== undefined) return { rescuer: place, line: own };
      }
      return undefined;
    });
    const output = await site.converse(line, pasting(await site.secrets()));
    yield `jobs run again after ${line} ${await this.#jobs.checkAfterRescue(lostAtMs)}`;
    return { rescuer, output };
  }

  async #rotate(place) {
    await this.#untilArchived(place);
    for (const step of ROTATION) await this.#site.omnikv(place, `authority ${step} --timeout 3m`);
  }

  async *#rebuild(rescuer, returning, output) {
    const site = this.#site;
    await this.#rotate(rescuer);
    await site.bringBack(returning);
    for (const place of returning) {
      const hasRetired = async () => (await site.lastExitOf(place)) === RETIRED_OR_REMOVED;
      await until(`${site.hostOf(place)} to retire`, hasRetired);
    }
    yield `the authority is rotated, and ${returning.length} old nodes return and retire`;
    yield* this.#addAgain(rescuer, without(ALL, [rescuer]), output);
  }

  async *#addAgain(rescuer, places, output) {
    const site = this.#site;
    await site.addAgain(places, output);
    await until('all members', async () => {
      const { runningCount } = JSON.parse(await site.omnikv(rescuer, 'status --json'));
      return runningCount === this.#members.length;
    });
    await this.#untilArchived(rescuer);
    for (const key of this.#keys) assert.equal(await site.omnikv(places[0], `get ${key}`), 'kept');
    yield `all nodes are back with every key, and the archiver follows ${await this.#jobs.check()}`;
  }

  /** Waits until the archive has every write from before this call. */
  #untilArchived(place) {
    const sinceMs = Date.now();
    return until('the archive', async () => {
      const askedMs = Date.now();
      const status = await this.#site.omnikv(place, 'status').catch(({ stdout }) => stdout);
      const [, age, unit] = /archive: had every write ([\d.]+) ?(m?s) ago/.exec(status);
      return askedMs - age * (unit === 's' ? 1_000 : 1) > sinceMs;
    });
  }
}

async function* disastersOn(site) {
  const disasters = new Disasters(site, await site.start());
  const steps = {
    'two of five': () => disasters.loseMajority(2),
    'a stale survivor': () => disasters.loseAllButStaleNode(),
    'a current survivor': () => disasters.loseMajority(1),
    'a lost cluster': () => disasters.loseAll(),
    'a lost half': () => disasters.loseHalf(),
  };
  for (const [name, run] of Object.entries(steps))
    for await (const line of run()) yield `${name}: ${line}`;
  await site.close();
}

export const podDisasters = () => disastersOn(new PodSite());
export const containerDisasters = () => disastersOn(new ContainerSite());
