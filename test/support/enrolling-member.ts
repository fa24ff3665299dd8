/** The enrolment service of a member, on a state machine without a cluster. */

import { denialError } from '../../src/core/store/kv/model/denials.ts';
import { EnrolmentService } from '../../src/features/hosts/access/enrolment-service.ts';
import { AccessLog } from './access-state.ts';

export class EnrollingMember {
  readonly log = new AccessLog();
  readonly #service = new EnrolmentService({
    random: { bytes: (length) => new Uint8Array(length) },
    requests: {
      // As on a follower, to which the leader sends the state without the users.
      readState: async () => ({ ...this.log.state, users: undefined }),
      readUsers: async () => this.log.state.users ?? [],
      change: async (change) => this.log.change(change),
    },
    invitations: {
      create: async ({ offer }) => {
        const { id, reply } = this.log.tryInvite(offer);
        if (reply.kind === 'accessDenied') throw denialError(reply.reason);
        return { invitation: id, expiresAtMs: 0 };
      },
    },
  });

  /** Returns the id of the invitation. */
  async ask(name: string): Promise<string> {
    return (await this.#service.handle({ name })).invitation;
  }

  addUser(name: string): void {
    this.log.apply({ kind: 'level', level: 4 });
    const user = { role: 'writer', name, prefix: '', db: undefined } as const;
    this.log.change({ kind: 'password', user, passwordHash: '0'.repeat(64), nowMs: 0 });
  }
}
