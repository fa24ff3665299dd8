/** A worker that polls with a script, so that its gateway tries most of the calls as reads (G56). */

import { InvariantViolation } from '../../simulator/invariants/invariant-violation.ts';
import { outcomeOf } from '../checks/replies.ts';
import { describeCall } from '../process/connection.ts';
import { isErrorReply, isNullReply } from '../process/resp.ts';
import { RedisClient, type Application } from './application.ts';

const POP = "return redis.call('LPOP', KEYS[1])";
/** A gateway needs up to twenty empty replies in a row before it tries a script as a read. */
const MAX_EMPTY_POLLS = 30;

/** Each job has a list of its own, so that a call with an unknown outcome cannot affect the next job. */
export function startPoller(application: Application): void {
  const producer = new RedisClient('producer for polls', application);
  application.repeat('poller', async (client) => {
    const job = `polled${application.nextId()}`;
    for (let count = client.prng.int(0, MAX_EMPTY_POLLS); count > 0; count--)
      if (!(await poll(client, job, false))) return;
    const [push] = await producer.send(`RPUSH ${job} ${job}`);
    await push!.ended;
    if (outcomeOf(push!) !== 'done') return;
    if ((await poll(client, job, true)) && (await poll(client, job, false)))
      application.world.marks.hit('job polled once');
  });
}

/** Returns false if the call has no result. */
async function poll(client: RedisClient, job: string, isQueued: boolean): Promise<boolean> {
  const [call] = await client.send(['EVAL', POP, '1', job]);
  const reply = await call!.ended;
  if (reply === undefined || isErrorReply(reply)) return false;
  if (isQueued ? reply === job : isNullReply(reply)) return true;
  const what = isQueued ? `missed ${job}, which was acknowledged` : `got ${job} a second time`;
  throw new InvariantViolation(52, `${describeCall(call!)} ${what}`);
}
