/**
 * Invites an archiver or a smoke test that holds the token of `omnikv run --members` (N61). The
 * token's holder gains no right by this, because it could also join as a node.
 */

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import { hexOf } from '../../../core/base/bytes.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { enrolmentOffer } from '../founding/index.ts';
import type { Random } from '../../../core/base/platform/ports/index.ts';
import type { Handler } from '../port-services/index.ts';
import { INVITATION_ID_BYTES } from '../../../core/store/kv/model/access.ts';
import type { Invitations } from './invitations.ts';
import type { OwnRequests } from './own-requests.ts';

export interface EnrolmentServiceOptions {
  readonly requests: Pick<OwnRequests, 'readState' | 'readUsers' | 'change'>;
  readonly invitations: Pick<Invitations, 'create'>;
  readonly random: Pick<Random, 'bytes'>;
}

/** The caller redeems the invitation at once, so this only has to cover unequal clocks. */
const VALID_FOR_MS = 60 * 60 * 1_000;

export class EnrolmentService implements Handler<'enrolment'> {
  readonly #options: EnrolmentServiceOptions;

  constructor(options: EnrolmentServiceOptions) {
    this.#options = options;
  }

  async handle({ name }: { readonly name: string }): Promise<{ readonly invitation: string }> {
    const { invitations, random } = this.#options;
    const offer = enrolmentOffer(name);
    if (offer === undefined) {
      throw new OmnikvError('OMNIKV_NOT_ALLOWED', `the token cannot enrol a client named ${name}`);
    }
    await this.#release(name);
    const id = hexOf(random.bytes(INVITATION_ID_BYTES));
    const { invitation } = await invitations.create({ id, offer, validForMs: VALID_FOR_MS });
    return { invitation };
  }

  /** Revokes the name's earlier credential and invitations, so that neither piles up. */
  async #release(name: string): Promise<void> {
    const { requests } = this.#options;
    const { grants, invitations } = await requests.readState();
    const users = await requests.readUsers();
    if (users.some((user) => user.name === name)) {
      throw new OmnikvError('OMNIKV_NOT_ALLOWED', `a Redis user has the name ${name}`, {
        suggestions: [
          advice`If no application needs that user, run ${omnikv`access revoke ${name}`}.`,
        ],
      });
    }
    const holders = [...grants, ...invitations.map(({ offer }) => offer)];
    if (holders.some((holder) => holder.role !== 'node' && holder.name === name))
      await requests.change({ kind: 'revoke', name });
  }
}
