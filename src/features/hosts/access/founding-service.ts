/** Answers the nodes without data that hold the token of `omnikv run --members` (M14). */

import { createHash } from 'node:crypto';

import { OmnikvError } from '../../../core/base/errors.ts';
import { answerWithData, wait, type Answer, type Question } from '../founding/index.ts';
import { INVITATION_ID_BYTES } from '../../../core/store/kv/model/access.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import type { NodeContext } from '../../../core/node/server/node-feature.ts';
import type { Handler } from '../port-services/index.ts';
import { isFounding } from './founding-admission.ts';
import type { NodeAccess } from './node-access.ts';

/** A joining node keeps its invitation, and needs it again if a later node enters first (M5). */
const VALID_FOR_MS = 24 * 60 * 60 * 1_000;

export class FoundingService implements Handler<'founding'> {
  readonly #node: NodeContext;
  readonly #access: NodeAccess;
  /** The addresses of `--members`. */
  readonly #members: readonly string[];
  /** False if the cluster has served with one node, for example before its list grew. */
  readonly #isFounder: boolean;

  constructor(node: NodeContext, access: NodeAccess, members: readonly string[]) {
    this.#node = node;
    this.#access = access;
    this.#members = members;
    this.#isFounder = nodeFileSystem.status(node.layout.founderFile(node.pid)) !== undefined;
  }

  /** Why the node takes no writes yet, or undefined if it is not founding the cluster. */
  get whyWaiting(): string | undefined {
    const members = this.#members;
    if (!this.#isFounder || !isFounding(members, this.#node.replica.configuration?.lastPid))
      return undefined;
    return `the cluster is being founded, and waits until all of ${members.join(', ')} have joined`;
  }

  /** Creates the invitation of a node. `purpose` tells the requests of different nodes apart. */
  async invite(purpose: string, replaces: number | undefined): Promise<string> {
    const id = this.#invitationId(purpose);
    const request = { id, offer: { role: 'node', replaces }, validForMs: VALID_FOR_MS } as const;
    return (await this.#access.invitations.create(request)).invitation;
  }

  /** The address need not be in this node's list, so that a longer list can be rolled out. */
  async handle({ address }: Question): Promise<Answer> {
    const { pid, replica, links, logger } = this.#node;
    const same = this.#access
      .members()
      .members.find((each) => !each.isJoining && each.address === address);
    const namesake = same && {
      pid: same.pid,
      isReachable: same.pid === pid || links.isUp(same.pid),
    };
    const answer = answerWithData({ isMember: replica.isMember, namesake });
    if (answer.kind !== 'invite') return answer;
    try {
      const text = await this.invite(address, answer.replaces);
      logger.info('empty-node-invited', { address, replaces: answer.replaces });
      return { kind: 'invited', text };
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      return wait(`it is a member of a cluster, but cannot invite: ${error.message}`);
    }
  }

  /**
   * A node asks several members, and asks again after a restart. All of those requests get the same
   * invitation, until a node id is given out or the next 12-hour period of the wall clock begins.
   */
  #invitationId(purpose: string): string {
    const { stateMachine } = this.#node;
    const period = Math.floor(Date.now() / (VALID_FOR_MS / 2));
    const hash = createHash('sha256').update(`${purpose} ${stateMachine.access.lastPid} ${period}`);
    return hash.digest('hex').slice(0, 2 * INVITATION_ID_BYTES);
  }
}
