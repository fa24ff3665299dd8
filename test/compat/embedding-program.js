/**
 * A program that embeds the log library or `replicate`, as the manual of 0.11.0 describes them. It
 * keeps a list of numbers, and answers the calls of embedded-upgrade.e2e.test.ts over the IPC channel.
 */

import { existsSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';

const { kind, id, library, isForgetful, isRandom } = JSON.parse(process.argv[2]);
const omnikv = await import(library);
const IDS = [1, 2, 3];
const socketOf = (pid) => `${pid}.sock`;
/** The control's mistake has an effect only if a snapshot is loaded. */
const restored = (numbers) => (isForgetful ? numbers.slice(1) : numbers);

async function startMachine() {
  const machine = omnikv.defineMachine({
    name: 'numbers/1',
    initial: () => ({ numbers: [] }),
    apply({ numbers }, { number }) {
      numbers.push(isRandom ? number + Math.random() / 2 : number);
      return numbers.at(-1);
    },
    save: (state) => state.numbers,
    restore: (numbers) => ({ numbers: restored(numbers) }),
  });
  const peers = Object.fromEntries(IDS.map((pid) => [pid, socketOf(pid)]));
  const options = { dir: String(id), node: id, peers, deadlineMs: 60_000 };
  const node = await omnikv.replicate(machine, options);
  return {
    write: (number, bytes) => node.submit({ number, padding: 'x'.repeat(bytes) }),
    numbers: () => node.read((state) => state.numbers),
    finishUpgrade: () => node.finishUpgrade(),
    close: () => node.close(),
  };
}

async function startLog() {
  const codec = omnikv.jsonCodec();
  const path = String(id);
  const storage = await omnikv.PersistentStorage[existsSync(path) ? 'open' : 'create']({ path });
  let numbers = [];
  const peers = IDS.filter((pid) => pid !== id);
  const config = { configurationId: 1, pid: id, peers, electionTickTimeout: 30 };
  const server = new omnikv.OmniPaxosConfig(config).build(storage, {
    clusterName: 'numbers',
    snapshots: {
      everyEntries: 20,
      save: () => Buffer.from(JSON.stringify(numbers)),
      restore: (bytes) => (numbers = restored(JSON.parse(Buffer.from(bytes).toString()))),
    },
  });
  const send = openNetwork(server, codec);
  /** A number is appended only once, so a second copy in the log is the library's mistake. */
  const waiting = new Map();
  setInterval(() => {
    server.tick();
    server.takeOutgoingMessages().forEach(send);
    for (const item of server.takeDecided()) {
      if (item.kind !== 'entry') continue;
      numbers.push(item.entry);
      waiting.get(item.entry)?.(item.entry);
    }
  }, 10);
  return {
    write: (number) => {
      server.append(number);
      return new Promise((resolve) => waiting.set(number, resolve));
    },
    numbers: () => numbers,
    compactedIdx: () => server.getCompactedIdx(),
  };
}

function openNetwork(server, codec) {
  rmSync(socketOf(id), { force: true });
  createServer((socket) => {
    const reader = new omnikv.MessageReader(codec);
    socket.on('error', () => undefined);
    socket.on('data', (bytes) => {
      for (const message of reader.push(bytes)) server.handleIncoming(message);
    });
  }).listen(socketOf(id));
  const links = new Map();
  return (message) => {
    const { to } = message;
    if (!links.has(to)) {
      const link = connect(socketOf(to), () => server.reconnected(to));
      link.on('error', () => undefined).on('close', () => links.delete(to));
      links.set(to, link);
    }
    links.get(to).write(omnikv.encodeMessage(message, codec));
  };
}

const calls = kind === 'log' ? startLog() : startMachine();
// The caller learns of a failed start from its first call.
calls.catch(() => undefined);
process.on('disconnect', () => process.exit());
process.on('message', async ({ callId, name, parameters }) => {
  try {
    process.send({ callId, value: await (await calls)[name](...parameters) });
  } catch (error) {
    process.send({ callId, error: `${error.code}: ${error.message}` });
  }
});
