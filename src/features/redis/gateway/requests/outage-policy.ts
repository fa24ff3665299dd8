/**
 * Decides which commands wait for the quorum, instead of failing after 5 s (G31).
 *
 * The workers of job queues survive a Redis that is away, but not an error reply: Celery and RQ exit,
 * Dramatiq never acknowledges a finished job, and BullMQ marks it as failed. Their commands therefore
 * wait. All other commands fail, so that a cache or a web request does not hang.
 */

import type { Unit } from '../../engine/batch/batch.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import { isSentinelChannel } from '../../engine/commands/sentinel-channels.ts';
import { findCommand } from '../../engine/commands/table.ts';
import type { Arguments } from '../../engine/model/command.ts';

/**
 * Celery and RQ keep their records with ordinary commands on any connection, so only the names of the
 * keys and channels identify them. Each pattern is a whole name, which may follow any prefix.
 */
const WORKER_NAMES = [
  /(?<![a-z])rq:(?:queues|workers|suspended|groups|clean_groups|cron_jobs|cron_schedulers|rl-keys)$/,
  /(?<![a-z])rq:(?:job|queue|workers?|results|executions?|group|pubsub|rl|scheduler(?:-lock)?):./,
  /(?<![a-z])rq:(?:wip|ready|finished|failed|deferred|scheduled|canceled|registry):./,
  /(?<![a-z])rq:(?:clean_registries|clean_started_registry|cron_job|cron_scheduler):./,
  /celery-task(?:set)?-meta-./,
  /celery\.pidbox$/,
  /celeryev(?:$|\/(?:worker|task)\.|\.[\da-f-]{36}$)/,
  /_kombu\.binding(?:(?:_permanent)?\..|_deadlines$)/,
  /unacked_(?:index|mutex)$/,
  // A queue has any name, but a separator before its priority.
  /\x06\x16\d+$/,
];
/** A cache key may end in these words too, so they count only with the commands for their types. */
const PLAIN_NAMES = [
  { name: 'celery', commands: /^(?:llen|rpop)$/i },
  { name: 'unacked', commands: /^(?:hset|hget|hdel|watch)$/i },
];
/** A prefix may have any length, so the end of a name is examined. */
const EXAMINED_BYTES = 1_024;

export function waitsForQuorum({ commands, watches, isUnlisted }: Unit): boolean {
  if (commands.some(isWorkerCommand)) return true;
  // A push comes from a producer, whose caller can handle an error.
  if (commands.some(([name = '']) => findCommand(name)?.isProducer === true)) return false;
  // The gateway begins a WATCH with unlisted commands on its keys.
  return (
    commands.some(([name = '', key = '']) =>
      isWorkerName(isUnlisted === true ? 'watch' : name, key),
    ) || watches.some(({ key }) => isWorkerName('watch', key))
  );
}

/** Scripts, blocking commands and subscriptions. */
function isWorkerCommand(args: Arguments): boolean {
  // A Sentinel client whose subscription fails asks the next Sentinel.
  if (args[0] === HIDDEN.checkTopics.name) return !isSentinelChannel(args[2] ?? '');
  const command = findCommand(args[0]!);
  return command?.mayBlock === true || command?.runsLua === true;
}

function isWorkerName(command: string, key: string): boolean {
  const end = key.slice(-EXAMINED_BYTES);
  return (
    WORKER_NAMES.some((pattern) => pattern.test(end)) ||
    PLAIN_NAMES.some(({ name, commands }) => end.endsWith(name) && commands.test(command))
  );
}
