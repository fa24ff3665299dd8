// Starts three servers, puts keys, kills the leader, recovers it, and compares the three stores.
// docs/start/tutorial.md explains each step, and how to run the compiled copy of this file.

import assert from 'node:assert/strict';
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Input, Output, Report } from './server.js';

const PIDS = [1, 2, 3];
const SERVER = join(import.meta.dirname, `server${extname(import.meta.filename)}`);
const directory = mkdtempSync(join(tmpdir(), 'omnikv-tutorial-'));
const servers = new Map<number, { readonly child: ChildProcess; report?: Report }>();

// The protocol tolerates lost messages, so this network drops those for a dead server.
function send(pid: number, input: Input): void {
  servers.get(pid)?.child.send(input, () => undefined);
}

function start(pid: number, mode: 'create' | 'recover'): void {
  // Unlike JSON, the advanced serialization carries a bigint.
  const child = fork(SERVER, [String(pid), mode], { cwd: directory, serialization: 'advanced' });
  servers.set(pid, { child });
  child.on('message', (output: Output) => {
    if ('message' in output) send(output.message.to, output);
    else if (!child.killed) servers.set(pid, { child, report: output.report });
  });
}

async function kill(pid: number): Promise<void> {
  const child = servers.get(pid)?.child;
  servers.delete(pid);
  if (child?.kill('SIGKILL') === true) await once(child, 'exit');
}

async function until<T>(find: () => T | false | undefined): Promise<T> {
  for (let attempt = 0; attempt < 300; attempt++) {
    const found = find();
    if (found !== false && found !== undefined) return found;
    await sleep(200);
  }
  throw new Error('the servers have made no progress for a minute');
}

const storeOf = (pid: number): Report['store'] | undefined => servers.get(pid)?.report?.store;
const findLeader = (): number | undefined => PIDS.find((pid) => servers.get(pid)?.report?.isLeader);

// An election can lose a proposal, so this repeats it until it is decided. Each key is written
// only once here, so it does no harm if a proposal is decided twice.
async function put(key: string, value: bigint): Promise<void> {
  const pid = await until(() => {
    const leader = findLeader();
    if (leader === undefined || storeOf(leader)?.get(key) === value) return leader;
    send(leader, { put: { key, value } });
    return false;
  });
  console.log(`server ${pid} leads, and has decided ${key} = ${value}`);
}

try {
  mkdirSync(join(directory, 'config'));
  for (const pid of PIDS) {
    const peers = PIDS.filter((peer) => peer !== pid).join(', ');
    const toml = `configuration_id = 1\npid = ${pid}\npeers = [${peers}]\nlogger_file_path = "logs/"\n`;
    writeFileSync(join(directory, `config/node${pid}.toml`), toml);
    start(pid, 'create');
  }
  await put('a', 1n);
  await put('b', 2n);

  const leader = await until(findLeader);
  await kill(leader);
  console.log(`server ${leader} is killed`);
  await put('c', 3n);

  start(leader, 'recover');
  await until(() => PIDS.every((pid) => storeOf(pid)?.has('c')));
  console.log(`server ${leader} has recovered`);
  for (const pid of PIDS) {
    console.log(`server ${pid}:`, storeOf(pid));
    assert.deepEqual(storeOf(pid), storeOf(leader));
  }
} finally {
  await Promise.all(PIDS.map(kill));
  rmSync(directory, { recursive: true });
}
