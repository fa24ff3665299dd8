/** Servers of the log library beside those of the previous release. */

import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';

import * as current from '../../src/index.ts';
import type { Library } from '../core/log/library/fault-run.ts';
import { Network, THREE } from '../core/log/library/network.ts';
import { collectWarnings, type Sent } from '../core/log/library/programs.ts';
import { releasedBuild, SUPPORTED_COMMIT } from '../support/released-build.ts';

const warnings = collectWarnings();
const codec = current.jsonCodec();
let old: Library;

beforeAll(async () => {
  old = await import(join(await releasedBuild(SUPPORTED_COMMIT), 'dist/esm/index.js'));
}, 600_000);

type Carrier = (message: Sent, from: Library, to: Library) => Sent[];

const asBytes: Carrier = (message, from, to) =>
  new to.MessageReader(codec).push(from.encodeMessage(message, codec));
const asFirstOfBytes: Carrier = (...parameters) => asBytes(...parameters).slice(0, 1);
const withReplacer: Carrier = (message) => {
  const text = JSON.stringify(message, (_, value) =>
    typeof value === 'bigint' ? `${value}n` : value,
  );
  return [JSON.parse(text, (key, value) => (key === 'value' ? BigInt(value.slice(0, -1)) : value))];
};

it.each<[string, Carrier, string | undefined, 'old' | 'new']>([
  ['bytes', asBytes, undefined, 'old'],
  ['bytes', asBytes, 'shop', 'new'],
  ['datagrams', asFirstOfBytes, undefined, 'new'],
  ['JSON with a replacer', withReplacer, undefined, 'old'],
  ['JSON with a replacer', withReplacer, 'shop', 'new'],
])('every mix and leader decides, over %s (case %#)', (_, carrier, clusterName, founder) => {
  const libraries = new Map<number, Library>();
  const network = new Network();
  const start = (pid: number, library: Library) => {
    libraries.set(pid, library);
    network.start(pid, { library, clusterName, isJoining: pid > 3 });
  };
  network.carry = (message) =>
    carrier(message, libraries.get(message.from)!, libraries.get(message.to)!);
  for (const pid of THREE) start(pid, founder === 'old' ? old : current);
  const entries: unknown[] = [];
  const writeAtAll = (pids: number[]) => {
    for (const pid of pids) {
      entries.push({ value: BigInt(entries.length) });
      network.at(pid).append(entries.at(-1));
      network.run(5);
    }
  };
  network.run();
  writeAtAll(THREE);
  for (const mix of [1, 3, 2, 6, 7, 5, 4, 0, 1]) {
    for (const pid of THREE) {
      const library = mix & (1 << (pid - 1)) ? current : old;
      if (library !== libraries.get(pid)) start(pid, library);
      network.run(50);
    }
    for (const leader of [1, 2]) {
      network.at(leader).tryBecomeLeader();
      network.run(50);
      writeAtAll(THREE);
    }
  }
  start(4, current);
  start(5, old);
  network
    .run()
    .at(network.leader)
    .reconfigure({ members: [1, 2, 4, 5] });
  network.run();
  writeAtAll([1, 4, 5]);
  expect([[...network.errors.values()], warnings]).toEqual([[], []]);
  for (const pid of [1, 2, 4, 5]) expect(network.logOf(pid)).toEqual(entries);
});

it.each(THREE)(
  'an empty log of the previous release needs only a quorum after its upgrade, without server %i',
  (stopped) => {
    const network = Network.of(THREE, { library: old });
    for (const pid of THREE) {
      network.start(pid);
      network.run();
    }
    network.running.clear();
    const quorum = THREE.filter((pid) => pid !== stopped);
    for (const pid of quorum) network.start(pid);
    network.run().write(quorum[0]!, 'a').start(stopped, { library: old });
    expect(network.run().logOf(stopped)).toEqual(['a']);
  },
);
