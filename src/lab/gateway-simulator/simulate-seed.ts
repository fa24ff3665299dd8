/**
 * Runs any seed of the simulator, including those with Redis gateways.
 *
 * In such a run, Redis clients use the real gateways while the faults strike. The cluster is then
 * repaired, the clients finish, and their calls are compared with the decided log. The usual later
 * phases follow without the gateways.
 */

import { reasonOf } from '../../core/base/errors.ts';
import { InvariantViolation, violationIn } from '../simulator/invariants/invariant-violation.ts';
import { healCluster, repairMachines } from '../simulator/liveness.ts';
import {
  startRun,
  type SimulationOptions,
  type SimulationReport,
  type StartedRun,
} from '../simulator/simulate.ts';
import { replayLog } from './checks/decided-log.ts';
import { checkEvictions } from './checks/evictions.ts';
import { JobCheck } from './checks/jobs.ts';
import { checkErrors, findUnanswered } from './checks/replies.ts';
import { SubscriptionCheck, VERSION_KEY } from './checks/subscriptions.ts';
import { ACCOUNTS, TransferCheck } from './checks/transfers.ts';
import { Application } from './clients/application.ts';
import { startBank } from './clients/bank.ts';
import { startCache } from './clients/cache.ts';
import { DistantHost } from './distant-host/distant-host.ts';
import { describeCall } from './process/connection.ts';
import { startPoller } from './clients/poller.ts';
import { startPubSub } from './clients/pubsub.ts';
import { startQueues, startWaiterPairs } from './clients/queues.ts';
import { startStatefulFunctions } from './clients/stateful-functions.ts';
import { startWaiterGroups } from './clients/waiter-groups.ts';
import { isErrorReply } from './process/resp.ts';
import { EventLoop } from './process/event-loop.ts';
import { GatewayFleet } from './process/gateway-fleet.ts';

/** The clients go on for this long after the repair, so that every seed has some healthy traffic. */
const HEALTHY_MS = 500;
/** In this time, every gateway has heard of the others. */
const ANNOUNCED_MS = 2_000;
/** A gateway closes its connections after 7 s without a quorum. */
const FROZEN_MS = 9_000;
const FINISH_MS = 60_000;
/** This is longer than a poll that waits at a node which no longer follows the log. */
const QUIET_MS = 3_500;

/** A thread can run only one seed at a time. */
export async function simulateSeed(options: SimulationOptions): Promise<SimulationReport> {
  const run = startRun(options);
  const { world, plan, prng } = run;
  if (plan.gateways === undefined) return run.finish();
  // An exception in a callback or a promise would end a real gateway's process.
  const onError = (error: unknown): void => {
    const message = `an exception was not caught: ${reasonOf(error)}`;
    world.violation ??= violationIn(error) ?? new InvariantViolation(54, message, { cause: error });
  };
  process.on('unhandledRejection', onError);
  const loop = new EventLoop(world);
  if (plan.distantHost !== undefined) {
    await new DistantHost(loop, plan.distantHost, prng.split('distant host')).run().catch(onError);
    process.off('unhandledRejection', onError);
    return run.finish();
  }
  const fleet = new GatewayFleet(loop, plan.gateways, prng.split('gateways'));
  const application = new Application(loop, fleet, plan.gateways, prng.split('Redis clients'));
  await runClients(run, application).catch(onError);
  process.off('unhandledRejection', onError);
  const report = run.finish();
  const operations = { ...report.operations };
  for (const { reply } of application.connections.flatMap(({ calls }) => calls))
    operations[reply === undefined ? 'unknown' : isErrorReply(reply) ? 'failed' : 'ok']++;
  return { ...report, operations };
}

async function runClients(run: StartedRun, application: Application): Promise<void> {
  const { world, nemesis } = run;
  const { loop, fleet, plan } = application;
  const checks = startClients(application);
  const variables = plan.hasFunctions ? startStatefulFunctions(application) : undefined;
  if (plan.hasFunctions) startPoller(application);
  await loop.run(run.plan.safetyMs);
  nemesis.end();
  if (plan.isAnnounced && world.violation === undefined) await freezeNodes(application);
  else if (plan.outageMs > 0 && world.violation === undefined) {
    world.blackout();
    await loop.run(plan.outageMs);
  }
  fleet.endFaults();
  if (world.violation === undefined) repairMachines(world);
  if (world.violation === undefined) healCluster(world);
  await loop.run(HEALTHY_MS);
  await finishClients(application);
  application.life.end();
  fleet.end();
  if (world.violation !== undefined) return;
  checkErrors(application.connections, plan, world.marks);
  const log = replayLog(world.invariants.decided, plan.db, [...ACCOUNTS, VERSION_KEY]);
  for (const each of checks) each.check(log);
  variables?.check();
  checkEvictions(log, plan, world.marks);
}

/** A frozen node keeps its connections, so the outcome of each write that is sent to it is in doubt. */
async function freezeNodes({ world, loop, fleet }: Application): Promise<void> {
  fleet.endFaults();
  healCluster(world);
  await loop.run(ANNOUNCED_MS);
  for (const pid of world.pids) if (world.stateOf(pid) === 'running') world.stop(pid);
  await loop.run(FROZEN_MS);
}

/** Each kind of client is absent from some runs, so that the others meet an idle gateway too. */
function startClients(application: Application) {
  const { world, prng, plan } = application;
  if (plan.cache !== undefined) startCache(application, plan.cache);
  if (!plan.hasApplications) return [];
  const jobs = new JobCheck(world.marks);
  const subscriptions = new SubscriptionCheck(world.marks);
  const transfers = new TransferCheck(world.marks);
  const kinds = prng.shuffle([
    () => startQueues(application, jobs),
    () => startWaiterPairs(application, jobs),
    () => startPubSub(application, subscriptions),
    () => startBank(application, transfers),
  ]);
  for (const start of kinds.slice(0, prng.pick([1, 2, 3, 4, 4]))) start();
  if (prng.split('waiter groups').chance(0.4)) startWaiterGroups(application, jobs);
  return [jobs, subscriptions, transfers];
}

/** Waits until the clients have ended, and neither a worker nor a subscriber gets anything more. */
async function finishClients(application: Application): Promise<void> {
  const { loop, world, connections } = application;
  application.isStopping = true;
  for (const client of world.clients.values()) client.stopNew();
  const untilUs = world.queue.nowUs + FINISH_MS * 1_000;
  const callCount = (): number => connections.reduce((sum, { calls }) => sum + calls.length, 0);
  await loop.run(FINISH_MS, () => application.isDone);
  while (world.violation === undefined && world.queue.nowUs < untilUs) {
    const count = callCount();
    await loop.run(QUIET_MS);
    if (count === callCount() && findUnanswered(connections) === undefined) return;
  }
  const call = findUnanswered(connections);
  const when = `${FINISH_MS} ms after the repair`;
  world.violation ??=
    call === undefined
      ? new InvariantViolation(52, `a blocked client has not been served ${when}`)
      : new InvariantViolation(54, `${describeCall(call)} has no reply ${when}`);
}
