/** Tells a gateway that only waits for the leader from one that has lost its quorum (G30). */

import type { Client } from '../../../../core/client/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import type { NodeStatus } from '../../../../core/store/wire/node-status.ts';

const STATUS_DEADLINE_MS = 900;

export class Quorum {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** The end of the leader's latest long command, which is in the future while the command runs. */
  get busyUntilMs(): number {
    return this.#client.sender.leaderBusyUntilMs ?? -Infinity;
  }

  /** Whether a node says that it follows or is a leader with a quorum. This request waits in no queue. */
  async isConfirmed(): Promise<boolean> {
    try {
      const options = { deadlineMs: STATUS_DEADLINE_MS };
      const { json } = await this.#client.send({ kind: 'status' }, options);
      const { role, isServing, leader, election, links } = JSON.parse(json) as NodeStatus;
      if (role === 'leader') return isServing;
      return election?.isHappy === true && links[String(leader)]?.state === 'connected';
    } catch (error) {
      if (error instanceof OmnikvError) return false;
      throw error;
    }
  }
}
