/**
 * Sends malformed frames to a live node, posing as a client and as a peer. Each connection must be
 * closed, nothing may leak, and the node must keep serving (N5, N6, N10, R3).
 *
 * Node 3 is never started, so that posing as it displaces no real link.
 */

import { readFileSync, readdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';

import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { encodeHello, PROTOCOL_VERSIONS } from '../../../src/core/store/wire/index.ts';
import { FRAME_KIND } from '../../../src/core/log/wire/frame.ts';
import { decodeClientRequests } from '../../../src/core/store/wire/client-request-codec.ts';
import { ByteEditor } from '../../fuzz/byte-editor.ts';
import { createCorpus, type Sample } from '../../fuzz/corpus.ts';
import { seal } from '../../fuzz/frame-damage.ts';
import { mutate, noise } from '../../fuzz/mutant.ts';
import { ServerCluster, type ServerProcess } from '../../support/server-process.ts';
import type { Client } from '../../support/handle.ts';

const CONNECTIONS = 400;
const AT_ONCE = 8;
const MAX_BODY_BYTES = 16 * 1024;
const MAX_GROWTH_KIB = 64 * 1024;
const CLOSE_DEADLINE_MS = 20_000;

const directory = mkdtempSync(join(tmpdir(), 'omnikv-fuzz-'));
const random = new Prng('live');
const corpus = await createCorpus(7);
const editor = new ByteEditor(MAX_BODY_BYTES);
let cluster: ServerCluster;
let node: ServerProcess;
let client: Client;

beforeAll(async () => {
  cluster = await ServerCluster.init(directory, 3);
  node = await cluster.start(1);
  await cluster.start(2);
  client = cluster.client(20_000, [1, 2]);
  await client.put('key', { kind: 'u64', value: 5n });
});

afterAll(async () => {
  await cluster.dispose();
  rmSync(directory, { recursive: true, force: true });
});

function samplesOf(frameKind: number): readonly Sample[] {
  return corpus.filter(({ codec }) => codec.frameKind === frameKind);
}

/** A frame may hold several requests. The node would run a valid first one, which may open a file. */
function beginsWithRequest(body: Uint8Array): boolean {
  let count = 0;
  return decodeClientRequests(body, () => void count++) === undefined || count > 0;
}

/** A valid frame around a body that its decoder rejects, which is the case that N10 covers. */
function refusedFrame(samples: readonly Sample[]): Uint8Array {
  for (;;) {
    const sample = random.pick(samples);
    if (random.chance(0.1)) noise(editor, random, 300);
    else mutate(editor, sample, random, corpus);
    if (sample.codec.decode(editor.bytes).ok) continue;
    if (sample.codec.frameKind === FRAME_KIND.clientRequest && beginsWithRequest(editor.bytes))
      continue;
    const frame = new Uint8Array(editor.sizeBytes + 16);
    seal(frame, sample.codec.frameKind ?? 0, editor.bytes);
    return frame;
  }
}

function hello(role: 'peer' | 'client'): Uint8Array {
  const clusterId = Uint8Array.from(Buffer.from(cluster.clusterId.replaceAll('-', ''), 'hex'));
  const isPeer = role === 'peer';
  return encodeHello({
    lowestVersion: PROTOCOL_VERSIONS.lowest,
    highestVersion: PROTOCOL_VERSIONS.highest,
    clusterId,
    from: isPeer ? 3 : 0,
    to: 1,
    role,
    configurationId: isPeer ? 1 : 0,
  });
}

/** Sends, reads whatever comes, and waits until the node closes the connection. */
async function sendUntilClosed(frames: readonly Uint8Array[]): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const socket = createConnection(cluster.layout.socketPath(1));
    const late = (): void => {
      socket.destroy();
      reject(new Error(`still open: ${Buffer.concat(frames).toString('hex')}`));
    };
    const timer = setTimeout(late, CLOSE_DEADLINE_MS);
    socket.resume();
    // The node may close before all has been sent.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      clearTimeout(timer);
      resolve();
    });
    for (const frame of frames) socket.write(frame);
  });
}

async function flood(makeFrames: () => readonly Uint8Array[]): Promise<void> {
  let left = CONNECTIONS;
  const caller = async (): Promise<void> => {
    while (left-- > 0) await sendUntilClosed(makeFrames());
  };
  await Promise.all(Array.from({ length: AT_ONCE }, caller));
}

function openFiles(osPid: number): number {
  return readdirSync(`/proc/${osPid}/fd`).length;
}

function residentKib(osPid: number): number {
  const status = readFileSync(`/proc/${osPid}/status`, 'utf8');
  return Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]);
}

it.each([
  ['before the handshake', () => [refusedFrame(samplesOf(FRAME_KIND.hello))]],
  ['as a client', () => [hello('client'), refusedFrame(samplesOf(FRAME_KIND.clientRequest))]],
  ['as a node', () => [hello('peer'), refusedFrame(samplesOf(FRAME_KIND.peerMessage))]],
  ['as noise', () => [hello(random.pick(['peer', 'client'])), noiseBytes()]],
])(
  '%s: every malformed frame closes its connection, and the node keeps serving',
  async (_, frames) => {
    const osPid = node.child.pid ?? 0;
    const [filesBefore, kibBefore] = [openFiles(osPid), residentKib(osPid)];
    await flood(frames);
    expect((await client.get('key'))?.value).toEqual({ kind: 'u64', value: 5n });
    await client.put('key', { kind: 'u64', value: 5n });
    expect((await client.status(1)).osPid).toBe(osPid);
    expect((await client.status(1)).links['2']?.state).toBe('connected');
    await vi.waitFor(() => expect(openFiles(osPid)).toBeLessThanOrEqual(filesBefore), {
      timeout: 10_000,
    });
    expect(residentKib(osPid) - kibBefore).toBeLessThan(MAX_GROWTH_KIB);
  },
);

/** At least as long as a header, because fewer bytes would be just an incomplete frame. */
function noiseBytes(): Uint8Array {
  return Uint8Array.from({ length: random.int(12, 2_000) }, () => random.int(0, 255));
}
