/** The gateways of a run, and their faults: kills, shutdowns and pauses. */

import type { Life } from '../../simulator/base/life.ts';
import type { Mark } from '../../simulator/base/marks.ts';
import type { GatewayPlan } from '../../simulator/base/plan.ts';
import type { Prng } from '../../simulator/base/prng.ts';
import type { EventLoop } from './event-loop.ts';
import { ObservedGateway } from './observed-gateway.ts';

const MEAN_DOWN_MS = 100;
const MEAN_PAUSE_MS = 400;
/** A supervisor kills a gateway that has not finished its shutdown in this time. */
const KILL_AFTER_MS = 1_000;

export class GatewayFleet {
  /** The latest process in each place. */
  readonly #current: ObservedGateway[] = [];
  readonly #loop: EventLoop;
  readonly #prng: Prng;
  readonly #supervisor: Life;
  #startCount = 0;
  readonly #plan: GatewayPlan;
  #hasFaults = true;

  constructor(loop: EventLoop, plan: GatewayPlan, prng: Prng) {
    this.#loop = loop;
    this.#plan = plan;
    this.#prng = prng;
    this.#supervisor = loop.startLife();
    for (let place = 0; place < plan.count; place++) this.#start(place);
    this.#repeat('gateway killed', plan.killEveryMs, (victim) => this.#exit(victim, 'killed'));
    this.#repeat('gateway shut down', plan.shutDownEveryMs, (victim) => this.#shutDown(victim));
    this.#repeat('gateway paused', plan.pauseEveryMs, ({ life }) => {
      life.stop();
      this.#supervisor.after(prng.exponential(MEAN_PAUSE_MS), () => life.resume());
    });
  }

  get accepting(): readonly ObservedGateway[] {
    return this.#current.filter((each) => each.isAccepting);
  }

  /** The faults in progress end by themselves. */
  endFaults(): void {
    this.#hasFaults = false;
  }

  /** Ends all processes without telling their clients, whose run is over too. */
  end(): void {
    this.#supervisor.end();
    for (const { life } of this.#current) life.end();
  }

  #start(place: number): void {
    const number = ++this.#startCount;
    const prng = this.#prng.split(`gateway ${number}`);
    this.#current[place] = new ObservedGateway(number, this.#loop, prng, this.#plan.hasCrowds);
    if (this.#plan.isAnnounced) this.#current[place].announce();
  }

  #exit(victim: ObservedGateway, how: 'killed' | 'stopped'): void {
    if (victim.life.isDead) return;
    victim.exit(how);
    const place = this.#current.indexOf(victim);
    this.#supervisor.after(this.#prng.exponential(MEAN_DOWN_MS), () => this.#start(place));
  }

  #shutDown(victim: ObservedGateway): void {
    victim.isShuttingDown = true;
    const exit = (): void => this.#exit(victim, 'stopped');
    victim.life.run(() => {
      void victim.gateway.close(2 * KILL_AFTER_MS).then(() => this.#supervisor.defer(exit));
    });
    this.#supervisor.after(KILL_AFTER_MS, () => this.#exit(victim, 'killed'));
  }

  #repeat(fault: Mark, meanMs: number, strike: (victim: ObservedGateway) => void): void {
    if (meanMs === Infinity) return;
    const { marks, trace } = this.#loop.world;
    this.#supervisor.after(this.#prng.exponential(meanMs), () => {
      if (!this.#hasFaults) return;
      const victim = this.#prng.pick(this.#current);
      if (victim.isAccepting && !victim.life.isStopped) {
        marks.hit(fault);
        trace.record('nemesis', `g${victim.number}`, [victim.number], () => `* ${fault}`);
        strike(victim);
      }
      this.#repeat(fault, meanMs, strike);
    });
  }
}
