// One server of a replicated log of orders, over TCP. docs/embed/replicated-log.md says how to run it.

import { connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  encodeMessage,
  jsonCodec,
  MessageReader,
  OmniPaxosConfig,
  PersistentStorage,
  type ClusterMessage,
  type OmnikvError,
} from 'omnikv';

type Order = { id: string; details: string };
let orders = new Map<string, string>();
let appliedIdx = 0;

const [pidText, mode, members = '1,2,3'] = process.argv.slice(2);
const pid = Number(pidText);
const peers = members
  .split(',')
  .map(Number)
  .filter((other) => other !== pid);
const portOf = (id: number) => 7000 + id;
const codec = jsonCodec<Order>();

// Only the first start may create the storage.
const settings = { path: `orders-${pid}`, codec };
const storage = await (mode === 'create'
  ? PersistentStorage.create(settings)
  : PersistentStorage.open(settings));
const server = new OmniPaxosConfig({ configurationId: 1, pid, peers }).build(storage, {
  clusterName: 'shop',
  isJoining: pid > 3,
  snapshots: {
    appliedIdx: () => appliedIdx,
    save: () => Buffer.from(JSON.stringify([...orders])),
    restore: (bytes) => (orders = new Map(JSON.parse(new TextDecoder().decode(bytes)))),
  },
});

// Every input wakes the loop.
let wake = () => {};

createServer((socket) => {
  const reader = new MessageReader(codec);
  socket.on('error', () => undefined);
  socket.on('data', (bytes: Buffer) => {
    try {
      for (const message of reader.push(bytes)) server.handleIncoming(message);
      wake();
    } catch (error) {
      console.error(String(error));
      socket.destroy();
    }
  });
}).listen(portOf(pid), '127.0.0.1');

// The protocol tolerates lost messages, so a dead or full link drops them.
const links = new Map<number, Socket>();
function send(message: ClusterMessage<Order>): void {
  const { to } = message;
  let link = links.get(to);
  if (link === undefined) {
    link = connect(portOf(to), '127.0.0.1', () => server.reconnected(to)).setNoDelay();
    link.on('error', () => undefined).on('close', () => links.delete(to));
    links.set(to, link);
  }
  if (link.writableLength < 8_000_000) link.write(encodeMessage(message, codec));
}

// A read waits until a quorum has confirmed the leader, which sets its readIdx.
const reads = new Map<number, { orderId: string; readIdx: number }>();
let lastRead = 0;
function read(orderId: string): void {
  reads.set(++lastRead, { orderId, readIdx: Infinity });
  server.requestRead(lastRead);
}
function answerReads(): void {
  for (const outcome of server.takeReadyReads()) {
    const request = reads.get(outcome.id)!;
    if (outcome.kind === 'ready') request.readIdx = outcome.readIdx;
    else {
      console.log(`${request.orderId} not read: ${outcome.code}`);
      reads.delete(outcome.id);
    }
  }
  for (const [id, { orderId, readIdx }] of reads) {
    if (readIdx > appliedIdx) continue;
    console.log(`${orderId} is ${orders.get(orderId) ?? 'unknown'}`);
    reads.delete(id);
  }
}

// An order with an unknown outcome may be decided twice, so the loop skips known ids.
let waitingCount = 0;
async function place(order: Order): Promise<void> {
  if (++waitingCount >= 1000) process.stdin.pause();
  while ((await server.appendNotify(order).catch(report)) === 'repeat') await sleep(1000);
  if (--waitingCount < 1000) process.stdin.resume();
}
function report(error: OmnikvError): 'repeat' | undefined {
  console.error(String(error));
  return /UNKNOWN_OUTCOME|NO_QUORUM|OVERLOADED/.test(error.code) ? 'repeat' : undefined;
}

createInterface(process.stdin).on('line', (line) => {
  wake();
  const [id = '', ...words] = line.trim().split(/\s+/);
  if (id === 'get') read(words.join(' '));
  else if (id !== 'members') void place({ id, details: words.join(' ') });
  else Promise.try(() => server.reconfigure({ members: words.map(Number) })).catch(report);
});

setInterval(() => {
  server.tick();
  wake();
}, 10);

for (;;) {
  const woken = new Promise<void>((resolve) => (wake = resolve));
  server.takeOutgoingMessages().forEach(send);
  server.durable(await storage.flush());
  server.takeOutgoingMessages().forEach(send);
  for (const item of server.takeDecided()) {
    appliedIdx = item.nextIdx;
    if (item.kind === 'snapshot') console.log(`restored ${orders.size} orders`);
    if (item.kind !== 'entry') continue;
    const { id, details } = item.entry;
    if (orders.has(id)) continue;
    orders.set(id, details);
    console.log(`${orders.size}: ${id}`);
  }
  answerReads();
  for (const event of server.takeEvents()) {
    if (event.kind === 'ready') console.log('leading');
    if (event.kind === 'configurationEntered')
      console.log(`members ${event.configuration.members.join(' ')}`);
  }
  await woken;
}
