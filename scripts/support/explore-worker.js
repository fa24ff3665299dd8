/** Runs the searches that scripts/explore.js sends, one at a time. */

import { runJob } from '../../test/explore/job.ts';

const parentPid = process.ppid;

process.on('message', async (job) => {
  const began = process.cpuUsage();
  try {
    const outcome = await runJob(job, (counts, waitingCount) => {
      // A search never yields to the event loop, so it would not notice a closed channel.
      if (process.ppid !== parentPid) process.exit(1);
      process.send({ kind: 'progress', counts, waitingCount });
    });
    const { user, system } = process.cpuUsage(began);
    process.send({ kind: 'ended', outcome, cpuSeconds: (user + system) / 1e6 });
  } catch (error) {
    process.send({ kind: 'failed', reason: error.stack });
  }
});
