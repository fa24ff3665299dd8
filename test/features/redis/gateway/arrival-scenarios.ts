/** Commands that their clients do not wait for, on a gateway whose requests overtake each other. */

import assert from 'node:assert/strict';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import type { Request } from '../../../../src/core/client/client.ts';
import { SimulatedCluster, type SimulatedGateway } from './simulated-gateway.ts';

/** Delays the batches that contain `text`, either before they leave or when their answer arrives. */
export function delay(
  { client: { sender }, life }: SimulatedGateway,
  what: 'request' | 'answer',
  text: string,
  delayMs: number,
): void {
  const send = sender.send.bind(sender);
  sender.send = (request, options, settle) => {
    const resolve: typeof settle.resolve = (reply) => {
      life.after(delayMs, () => settle.resolve(reply));
    };
    if (!contains(request, text)) send(request, options, settle);
    else if (what === 'answer') send(request, options, { ...settle, resolve });
    else life.after(delayMs, () => send(request, options, settle));
  };
}

export function contains(request: Request, text: string): boolean {
  return 'batch' in request && Buffer.from(request.batch).includes(text);
}

let listenerCount = 0;

/** Subscribes as a user, so that the gateway still checks the next SUBSCRIBE of its own clients. */
export async function startFeed(gateway: SimulatedGateway): Promise<void> {
  const listener = await gateway.logIn(await gateway.addUser(`listener${++listenerCount}`));
  await listener.run('SUBSCRIBE unrelated');
}

/** The request with which a gateway checks a SUBSCRIBE. */
export const CHECK = 'omnikv.topics';

export const publishInScript = (channel: string, message: string): string[] => [
  'EVAL',
  `return redis.call('PUBLISH', '${channel}', '${message}')`,
  '0',
];

function start() {
  const cluster = new SimulatedCluster('arrival');
  const gateway = cluster.startGateway();
  return { cluster, gateway, subscriber: gateway.connect(), other: gateway.connect() };
}

/** Celery subscribes to a task's channel, and then reads whether the task has a result already. */
export async function getsWhatFollowsALaterRead(): Promise<void> {
  const { cluster, gateway, subscriber, other } = start();
  const worker = cluster.startGateway().connect();
  delay(gateway, 'request', CHECK, 300);
  const confirmation = subscriber.send('SUBSCRIBE task');
  await cluster.pass(1);
  assert.deepEqual(await other.run('GET task'), [null]);
  await worker.run('MULTI', 'SET task done', 'PUBLISH task done', 'EXEC');
  await cluster.until(confirmation);
  await cluster.pass(200);
  assert.deepEqual(subscriber.messages, [['message', 'task', 'done']]);
}

/** The feed is slower than the writes, as it is at a follower, and the counts cannot be written. */
export async function getsTheLastMessageWithoutBeingUncounted(
  failure = new OmnikvError('OMNIKV_INTERNAL', 'the outcome is unknown'),
  outageMs = 0,
): Promise<void> {
  const { gateway, subscriber, other } = start();
  const { sender } = gateway.client;
  const send = sender.send.bind(sender);
  sender.send = (request, options, settle) => {
    const resolve: typeof settle.resolve = (reply) => {
      gateway.life.after(500, () => settle.resolve(reply));
    };
    send(request, options, request.kind === 'redisEvents' ? { ...settle, resolve } : settle);
  };
  await subscriber.run('SUBSCRIBE a');
  assert.deepEqual(await other.run('PUBLISH a 1'), [1]);
  const endMs = gateway.life.nowMs() + outageMs;
  gateway.intercept = (request) =>
    contains(request, 'omnikv.subscribers') || gateway.life.nowMs() < endMs ? failure : undefined;
  assert.deepEqual(await subscriber.run('UNSUBSCRIBE a'), [['unsubscribe', 'a', 0]]);
  assert.deepEqual(subscriber.messages, [['message', 'a', '1']]);
}

/** The second move is slow, and the pusher sends its command when the first one is over. */
export async function findsACirclingElement(): Promise<void> {
  const { cluster, gateway, other } = start();
  void gateway.connect().send('BRPOPLPUSH a b 0');
  void gateway.connect().send('BLMOVE b a RIGHT LEFT 0');
  await cluster.pass(200);
  delay(gateway, 'request', 'BLMOVE', 300);
  await other.run('RPUSH a x');
  await cluster.pass(100);
  assert.deepEqual(await other.run('LLEN a'), [1]);
}

export async function getsAMessageWhoseAnswerIsLate(): Promise<void> {
  const { cluster, gateway, subscriber, other } = start();
  delay(gateway, 'request', CHECK, 100);
  delay(gateway, 'answer', 'redis.call', 600);
  const confirmation = subscriber.send('SUBSCRIBE news');
  await cluster.pass(1);
  await other.run(publishInScript('news', 'early'));
  await cluster.until(confirmation);
  await cluster.pass(200);
  assert.deepEqual(subscriber.messages, [['message', 'news', 'early']]);
}

/** The feed lags, so the old message reaches the gateway after the SUBSCRIBE. */
export async function getsNothingThatWasAcknowledgedBefore(): Promise<void> {
  const { cluster, gateway, subscriber, other } = start();
  const remote = cluster.startGateway().connect();
  const { sender } = gateway.client;
  const send = sender.send.bind(sender);
  sender.send = (request, options, settle) => {
    if (request.kind !== 'redisEvents') send(request, options, settle);
    else gateway.life.after(200, () => send(request, options, settle));
  };
  await startFeed(gateway);
  delay(gateway, 'request', CHECK, 400);
  await remote.run('PUBLISH news old');
  const confirmation = subscriber.send('SUBSCRIBE news');
  await cluster.pass(1);
  await other.run(publishInScript('news', 'new'));
  await cluster.until(confirmation);
  await cluster.pass(1_000);
  assert.deepEqual(subscriber.messages, [['message', 'news', 'new']]);
}
