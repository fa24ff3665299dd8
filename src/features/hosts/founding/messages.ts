/** What a node without data asks the other nodes of its list, and what they answer. */

import { messageCodec } from '../certificates/index.ts';
import { list, oneOf, record, text } from '../../../core/base/codec/fields.ts';
import { addressField } from '../../../core/store/kv/model/access.ts';
import { MAX_INIT_NODES } from '../../../core/base/limits.ts';

export interface Question {
  /** The address of the asking node. */
  readonly address: string;
  /** Its whole list. */
  readonly members: readonly string[];
}

export interface Answer {
  /**
   * `empty`: the node has no data and the same list. `invited`: the node is in a cluster that the
   * asking node may join. `wait`: anything else, including no response.
   */
  readonly kind: 'empty' | 'invited' | 'wait';
  /** The invitation, or the reason to wait. */
  readonly text: string;
}

const FAILURE = 'cannot exchange founding messages';

export const questionCodec = messageCodec(
  record<Question>({ address: addressField, members: list(addressField, MAX_INIT_NODES) }),
  FAILURE,
);

export const answerCodec = messageCodec(
  record<Answer>({
    kind: oneOf<Answer['kind']>({ empty: 1, invited: 2, wait: 3 }, 'answer'),
    text: text(16 * 1024, 'text'),
  }),
  FAILURE,
);
