// Works through numbered jobs, one worker at a time. Start several copies in a cluster directory:
//
//   node job-lock.mjs 20

import { connect } from 'omnikv/client';

const jobCount = BigInt(process.argv[2] ?? 20);
const kv = await connect({ deadlineMs: 60_000 });

/** Does the next job. Returns false when none is left. */
async function doNextJob(lock) {
  const job = (await kv.get('jobs/next')) ?? 0n;
  if (job >= jobCount) return false;
  // A holder that was paused beyond its TTL gets here too, so the write itself checks the lock.
  // Another resource would get lock.fence, and reject any fence below the highest that it has seen.
  await kv
    .transaction()
    .ifHeld(lock)
    .put('jobs/next', job + 1n)
    .put(`jobs/fence/${job}`, BigInt(lock.fence))
    .commit();
  console.log(`job ${job} done with fence ${lock.fence}`);
  return true;
}

for (let hasWork = true; hasWork;) {
  const lock = await kv.lock('jobs', { ttlMs: 10_000 });
  try {
    hasWork = await doNextJob(lock);
  } catch (error) {
    if (error.code !== 'OMNIKV_LOCK_LOST') throw error;
  } finally {
    await lock.release();
  }
}
await kv.close();
