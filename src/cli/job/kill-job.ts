/** Kills the job of an omnikv that has died. job-guard.ts arranges for this script to run. */

import { JobProcesses, type Job } from './job-processes.ts';

/** A process of another user cannot be killed, and this script must not outlive it by hours. */
const GIVE_UP_MS = 10_000;

setTimeout(() => process.exit(1), GIVE_UP_MS).unref();
await new JobProcesses(JSON.parse(process.argv[2]!) as Job).ended(() => true);
