// One server of a replicated log of orders, over TCP. docs/embed/replicated-log.md says how to run it.

import { connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import {
  encodeMessage,
  jsonCodec,
  MessageReader,
  OmnikvError,
  OmniPaxosConfig,
  PersistentStorage,
  type ClusterMessage,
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

function attempt(call: () => void): string | undefined {
  try {
    call();
  } catch (error) {
    console.error(String(error));
    if (error instanceof OmnikvError) return error.code;
  }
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

// An election can lose a proposal, so the timer repeats it until it is decided.
const waiting = new Map<string, Order>();
function propose(order: Order): void {
  if (attempt(() => server.append(order)) === 'OMNIKV_INVALID_ENTRY') waiting.delete(order.id);
}
createInterface(process.stdin).on('line', (line) => {
  wake();
  const [id = '', ...words] = line.trim().split(/\s+/);
  if (id === 'get') return read(words.join(' '));
  if (id === 'members') return attempt(() => server.reconfigure({ members: words.map(Number) }));
  const order = { id, details: words.join(' ') };
  waiting.set(id, order);
  propose(order);
  // Without a limit, the repetitions of a long input would crowd out its new orders.
  if (waiting.size >= 1000) process.stdin.pause();
});

let ticks = 0;
setInterval(() => {
  server.tick();
  if (++ticks % 100 === 0) waiting.forEach(propose);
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
    waiting.delete(id);
    if (orders.has(id)) continue; // proposed twice
    orders.set(id, details);
    console.log(`${orders.size}: ${id}`);
  }
  if (waiting.size < 1000) process.stdin.resume();
  answerReads();
  for (const event of server.takeEvents()) {
    if (event.kind === 'ready') console.log('leading');
    if (event.kind === 'configurationEntered')
      console.log(`members ${event.configuration.members.join(' ')}`);
  }
  await woken;
}
