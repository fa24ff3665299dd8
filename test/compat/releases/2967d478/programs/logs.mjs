import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeMessage, MessageReader, OmniPaxosConfig, PersistentStorage, withStopSigns } from 'omnikv';

/** The entries are strings. Without `withStopSigns`, this codec could not carry a change of members. */
export const codec = withStopSigns({ encode: (entry) => Buffer.from(entry), decode: (bytes) => Buffer.from(bytes).toString() });
export const words = (from, to) => Array.from({ length: to - from }, (_, at) => `entry ${from + at}`);

/** Starts one server of the log `name`, whose `state` is the list of its entries. */
export async function startServer(name, pid, peers, { method = 'open', hasSnapshots = false, take, ...options } = {}) {
  const storage = await PersistentStorage[method]({ path: `${name}/${pid}`, codec, logOptions: { segmentBytes: 4096 } });
  const [state, items] = [[], []];
  const snapshots = {
    save: () => Buffer.from(JSON.stringify(state)),
    restore: (bytes) => void state.splice(0, Infinity, ...JSON.parse(Buffer.from(bytes).toString())),
    everyEntries: 20,
  };
  const server = new OmniPaxosConfig({ configurationId: 1, pid, peers }).build(storage, { clusterName: name, ...(hasSnapshots && { snapshots }), ...options });
  const apply = () => {
    for (const item of server.takeDecided(take)) {
      items.push(item);
      if (item.kind === 'entry') state.push(item.entry);
    }
  };
  return { pid, storage, server, state, items, apply, reader: new MessageReader(codec) };
}

/** Runs the servers over a network that loses only the messages for absent ones. */
export async function runUntil(nodes, isDone) {
  for (let ticks = 0; !isDone(); ticks++) {
    assert.ok(ticks < 100_000, `never reached: ${isDone}`);
    for (const { server, storage, apply } of nodes) {
      server.tick();
      server.durable(await storage.flush());
      apply();
      for (const sent of server.takeOutgoingMessages()) {
        const to = nodes.find(({ pid }) => pid === sent.to);
        for (const message of to?.reader.push(encodeMessage(sent, codec)) ?? []) to.server.handleIncoming(message);
      }
    }
    if (ticks % 10 === 0) await sleep(1);
  }
}

export async function leaderOf(nodes) {
  const find = () => nodes.find(({ server }) => server.getCurrentLeader()?.isReady);
  await runUntil(nodes, find);
  return find().server;
}

export async function append(nodes, entries) {
  const leader = await leaderOf(nodes);
  for (const entry of entries) leader.append(entry);
  await runUntil(nodes, () => nodes.every(({ state }) => state.at(-1) === entries.at(-1)));
}

export const close = (nodes) => Promise.all(nodes.map(({ storage }) => storage.close()));
