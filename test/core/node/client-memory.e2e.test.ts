/**
 * Clients that request much and read nothing, or send half a request, together hold only a bounded
 * part of a node's memory, and the node keeps serving (R9).
 */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createConnection, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { MAX_RECEIVING_BYTES, MAX_UNREAD_ANSWER_BYTES } from '../../../src/core/base/limits.ts';
import {
  encodeClientRequest,
  encodeHello,
  PROTOCOL_VERSIONS,
} from '../../../src/core/store/wire/index.ts';
import { ServerCluster } from '../../support/server-process.ts';
import type { Client } from '../../support/handle.ts';

const MiB = 1024 * 1024;
const CLIENTS = 250;
const LARGE = { kind: 'bytes', value: new Uint8Array(MiB) } as const;
/** An allowance for uncollected garbage and for the store itself. */
const SPARE_BYTES = 150 * MiB;

let directory: string;
let cluster: ServerCluster;
let client: Client;
let osPid: number;
let sockets: Socket[] = [];

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'omnikv-memory-'));
  cluster = await ServerCluster.init(directory, 1);
  await cluster.start(1);
  client = cluster.client();
  await client.put('large', LARGE);
  osPid = (await client.status(1)).osPid;
});

afterEach(async () => {
  for (const socket of sockets) socket.destroy();
  sockets = [];
  await cluster.dispose();
  rmSync(directory, { recursive: true, force: true });
});

function memoryBytes(): number {
  const status = readFileSync(`/proc/${osPid}/status`, 'utf8');
  return 1024 * Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1]);
}

/** Opens a client that completes the handshake, sends these bytes, and reads nothing. */
async function say(bytes: readonly Uint8Array[]): Promise<void> {
  const socket = createConnection(cluster.layout.socketPath(1));
  sockets.push(socket);
  socket.on('error', () => undefined);
  const { lowest, highest } = PROTOCOL_VERSIONS;
  const versions = { lowestVersion: lowest, highestVersion: highest };
  const clusterId = Buffer.from(cluster.clusterId, 'hex');
  const to = { clusterId, from: 0, to: 1, role: 'client', configurationId: 0 } as const;
  socket.write(encodeHello({ ...versions, ...to }));
  await new Promise((resolve) => socket.once('data', resolve));
  socket.pause();
  for (const part of bytes) socket.write(part);
}

describe('the memory of a node', () => {
  it('stays bounded when 250 clients do not read their responses (R9)', async () => {
    const body = { kind: 'get', key: 'large', consistency: 'linearizable' } as const;
    const request = encodeClientRequest({ id: 1, deadlineMs: 5_000, body });
    const before = memoryBytes();
    for (let at = 0; at < CLIENTS; at++) await say([request, request, request, request]);
    // This request is handled after all of theirs.
    await client.put('key', 5n);
    expect((await client.get('key'))?.value).toEqual({ kind: 'u64', value: 5n });
    expect(memoryBytes() - before).toBeLessThan(MAX_UNREAD_ANSWER_BYTES + SPARE_BYTES);
  });

  it('stays bounded with 250 incomplete requests, and large requests still succeed (R9)', async () => {
    const operation = { kind: 'put', key: 'half', value: LARGE, condition: undefined } as const;
    const command = { kind: 'oneShot', nonce: new Uint8Array(16), floorIdx: 0, operation } as const;
    const body = { kind: 'execute', command } as const;
    const request = encodeClientRequest({ id: 1, deadlineMs: 5_000, body });
    const before = memoryBytes();
    for (let at = 0; at < CLIENTS; at++) await say([request.subarray(0, -1)]);
    await client.put('key', 5n);
    expect(memoryBytes() - before).toBeLessThan(MAX_RECEIVING_BYTES + SPARE_BYTES);
    // More requests remain than the node has slots for, so the stalled ones lose theirs.
    for (const socket of sockets.splice(70)) socket.destroy();
    await client.put('large', LARGE);
    expect(await client.get('half')).toBeUndefined();
    await vi.waitFor(() => {
      const log = readFileSync(cluster.layout.defaultLogFile(1), 'utf8');
      expect(log).toContain('requestStalled');
    }, 60_000);
  });
});
