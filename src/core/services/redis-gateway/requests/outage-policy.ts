/**
 * Decides which commands wait for the quorum, instead of failing after 5 s (G31).
 *
 * The workers of job queues survive a Redis that is away, but not an error reply: Celery and RQ exit,
 * Dramatiq never acknowledges a finished job, and BullMQ marks it as failed. Their commands therefore
 * wait. All other commands fail, so that a cache or a web request does not hang.
 */

import type { Unit } from '../../../logic/redis-commands/batch/batch.js';
import { CHECK_TOPICS } from '../../../logic/redis-commands/commands/pubsub.js';
import { isSentinelChannel } from '../../../logic/redis-commands/commands/sentinel-channels.js';
import { findCommand } from '../../../logic/redis-commands/commands/table.js';
import type { Arguments } from '../../../logic/redis-commands/model/command.js';

/**
 * Celery and RQ keep their records with ordinary commands on any connection, so only the names of the
 * keys and channels identify them. Celery's queues have any name, but a separator before their priority.
 */
const WORKER_NAME = /(?<![a-z])rq:|celery|_kombu\.|unacked/;
const PRIORITY_SEPARATOR = '\x06\x16';
const EXAMINED_BYTES = 256;

export function waitsForQuorum({ commands, watches }: Unit): boolean {
  if (commands.some(isWorkerCommand)) return true;
  // A push comes from a producer, whose caller can handle an error.
  if (commands.some(([name = '']) => findCommand(name)?.isProducer === true)) return false;
  return (
    commands.some(([, key = '']) => isWorkerName(key)) ||
    watches.some(({ key }) => isWorkerName(key))
  );
}

/** Scripts, blocking commands and subscriptions. */
function isWorkerCommand(args: Arguments): boolean {
  // A Sentinel client whose subscription fails asks the next Sentinel.
  if (args[0] === CHECK_TOPICS) return !isSentinelChannel(args[2] ?? '');
  const command = findCommand(args[0]!);
  return command?.mayBlock === true || command?.script !== undefined;
}

function isWorkerName(name: string): boolean {
  const start = name.slice(0, EXAMINED_BYTES);
  return WORKER_NAME.test(start) || start.includes(PRIORITY_SEPARATOR);
}
