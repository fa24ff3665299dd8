/**
 * Five nodes meet one disaster after another, under BullMQ and Celery. Each is followed by a rotation
 * of the authority, and by the return of the old hosts with their data.
 *
 * A site of sites/ runs the nodes, which it names by their positions from 0 to 4.
 */

import assert from 'node:assert/strict';

import { afterRestore, IN_FLIGHT } from '../../jobs/counter.js';
import { until, untilSecured } from '../lab.js';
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

  constructor(site, jobs) {
    this.#site = site;
    this.#jobs = jobs;
  }

  async *loseMajority(survivorCount) {
    const survivors = await this.#withArchiver(survivorCount);
    const securedAtMs = await this.#untilArchived(survivors[0]);
    await this.#site.lose(without(ALL, survivors));
    const allowance = afterRestore(securedAtMs, Date.now());
    const { rescuer, output } = yield* this.#rescue(survivors, allowance);
    yield* this.#rebuild(rescuer, without(ALL, survivors), output);
  }

  async *loseAllButStaleNode() {
    const site = this.#site;
    const [other, stale] = await this.#withArchiver(2);
    await site.lose([stale]);
    await this.#jobs.untilWorking();
    const securedAtMs = await this.#untilArchived(other);
    await site.lose(without(ALL, [stale]));
    const allowance = afterRestore(securedAtMs, Date.now());
    await site.bringBack([stale]);
    const { output } = yield* this.#rescue([stale], allowance);
    assert.match(output, /s3:\S+ ends at index .*, and is used/);
    await site.moveLostArchiver(stale);
    yield* this.#rebuild(stale, without(ALL, [stale]), output);
  }

  async *loseAll() {
    const site = this.#site;
    await site.saveAuthority();
    const securedAtMs = await this.#untilArchived(0);
    await site.lose(ALL);
    const allowance = afterRestore(securedAtMs, Date.now());
    const { commandCount, returning } = await site.restoreArchive();
    yield `jobs run again after ${commandCount} command(s) ${await this.#jobs.check(allowance)}`;
    yield* this.#rebuild(0, returning, '');
  }

  /** Five nodes have no half, so one leaves first. */
  async *loseHalf() {
    const site = this.#site;
    await site.removeLast();
    this.#members = ALL.slice(0, -1);
    const survivors = await this.#withArchiver(2);
    const lost = without(this.#members, survivors);
    await this.#untilArchived(survivors[0]);
    await site.lose(lost);
    // Nothing may be lost, but the lock of a running job expires in the outage.
    const { rescuer, output } = yield* this.#rescue(survivors, { repeated: IN_FLIGHT });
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

  #why(place) {
    return this.#site.omnikv(place, 'why 2>&1').catch(({ stdout }) => stdout);
  }

  async *#rescue(survivors, allowance) {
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
    yield `jobs run again after ${line} ${await this.#jobs.check(allowance)}`;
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
    yield `all nodes are back, and the archiver follows ${await this.#jobs.check()}`;
  }

  #untilArchived(place) {
    return untilSecured(() => this.#site.omnikv(place, 'status').catch(({ stdout }) => stdout));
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
