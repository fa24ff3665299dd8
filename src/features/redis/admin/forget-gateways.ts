/** Ends the cluster's expectation of a Redis gateway. The next gateway that serves renews it. */

import { OmnikvError } from '../../../core/base/errors.ts';
import { answerOf, RejectionError } from '../engine/batch/answers.ts';
import { encodeBatch, ownUnit } from '../engine/batch/batch.ts';
import { HIDDEN } from '../engine/batch/hidden-commands.ts';
import { decodeResults } from '../engine/batch/results.ts';
import type { Client } from '../../../core/client/index.ts';

export async function forgetGateways(client: Client): Promise<void> {
  const batch = encodeBatch([ownUnit([HIDDEN.forgetGateways.encode([])])]);
  const { results } = await client.send({ kind: 'redis', batch });
  const answer = answerOf(decodeResults(results).results[0]!);
  if (answer instanceof RejectionError && answer.code === 'NOPERM')
    throw new OmnikvError(
      'OMNIKV_FORBIDDEN',
      'only an admin can make the cluster forget its gateways',
    );
  HIDDEN.forgetGateways.decode(answer);
}
