/**
 * N2: socket paths are measured in bytes. 107 bytes work and 108 are rejected, which Node itself
 * would not report.
 */

import { statSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { join } from 'node:path';

import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { maxSocketPathBytes } from '../../../src/core/base/platform/system.ts';
import { nodeSocketFiles } from '../../../src/core/base/platform/node/socket-file.ts';
import { checkSocketPath } from '../../../src/core/transport/unix-address.ts';
import { dial } from '../../../src/core/transport/dial.ts';
import { listenAt } from '../../../src/core/transport/socket-listener.ts';
import { nodeScheduler } from '../../../src/core/base/platform/node/node-scheduler.ts';
import { hello, World } from './fixtures.ts';
import { unixEndpoint } from '../../../src/core/base/endpoint.ts';

let world: World;
beforeEach(() => {
  world = new World();
});
afterEach(() => world.close());

/** A path of exactly this many bytes in the test's directory. */
function pathOf(sizeBytes: number, fill = 'x'): string {
  const start = join(world.directory, '');
  const rest = sizeBytes - Buffer.byteLength(start) - 1;
  return `${start}/${fill.repeat(Math.floor(rest / Buffer.byteLength(fill)))}`;
}

const PATH_TOO_LONG = expect.objectContaining({ code: 'OMNIKV_PATH_TOO_LONG' }) as Error;

describe('socket paths', () => {
  it("N2: the system's longest path is accepted, and the socket is created at exactly that path", async () => {
    const path = pathOf(maxSocketPathBytes());
    expect(Buffer.byteLength(path)).toBe(maxSocketPathBytes());
    const server = createServer();
    await listenAt(server, path, nodeSocketFiles);
    expect(statSync(path).isSocket()).toBe(true);
    const socket = createConnection(path);
    await new Promise((resolve) => socket.once('connect', resolve));
    socket.destroy();
    await new Promise((resolve) => server.close(resolve));
  });

  it('N2: 108 bytes are rejected before a socket is created', async () => {
    const path = pathOf(108);
    expect(Buffer.byteLength(path)).toBe(108);
    await expect(listenAt(createServer(), path, nodeSocketFiles)).rejects.toEqual(PATH_TOO_LONG);
    const handlers = { onOpen: () => undefined, onFailed: () => undefined };
    const endpoint = unixEndpoint(path);
    const options = { endpoint, hello: hello(1, 2), scheduler: nodeScheduler };
    expect(() => dial(options, handlers)).toThrow(PATH_TOO_LONG);
  });

  it('N2: systems other than Linux allow only 103 bytes', () => {
    vi.stubEnv('OMNIKV_PLATFORM', 'portable');
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(() => checkSocketPath('x'.repeat(103))).not.toThrow();
    expect(() => checkSocketPath('x'.repeat(104))).toThrow('103 are allowed');
  });

  it('N2: bytes count, not characters', () => {
    const path = `/${'é'.repeat(54)}`;
    expect(path.length).toBeLessThan(107);
    expect(() => {
      checkSocketPath(path);
    }).toThrow('109 bytes');
    expect(() => checkSocketPath(`/${'é'.repeat(51)}`)).not.toThrow();
  });
});
