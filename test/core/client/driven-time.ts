/**
 * Virtual time that advances by one millisecond per event loop turn, for tests that only await
 * responses.
 */

import type { VirtualTime } from './virtual-time.ts';

export class DrivenTime {
  #isDriving = false;

  drive(time: VirtualTime): void {
    this.#isDriving = true;
    void this.#go(time);
  }

  stop(): void {
    this.#isDriving = false;
  }

  async #go(time: VirtualTime): Promise<void> {
    while (this.#isDriving) {
      await time.pass(1);
      await new Promise((resume) => setImmediate(resume));
    }
  }
}
