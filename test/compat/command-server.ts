/**
 * Runs the commands of a recorded program in the shared CLI process (test/support/warm-cli.ts).
 * Loading the CLI for each of them would take most of the test's time.
 */

import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';

import { runCli, type CliOptions } from '../support/cli.ts';

interface Request extends CliOptions {
  readonly args: readonly string[];
}

/** The variables that make a recorded program send its commands to the server at `path`. */
export function forwardingTo(path: string): Readonly<Record<string, string>> {
  return { OMNIKV_BIN: join(import.meta.dirname, 'forwarding-bin.cjs'), OMNIKV_TEST_SOCKET: path };
}

export async function serveCommands(path: string): Promise<Server> {
  const server = createServer({ allowHalfOpen: true }, (socket) => void answer(socket));
  await once(server.listen(path), 'listening');
  return server;
}

async function answer(socket: Socket): Promise<void> {
  let text = '';
  socket.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
  await once(socket, 'end');
  const { args, ...options } = JSON.parse(text) as Request;
  const { status, stdout } = await runCli(args, { ...options, process: 'shared' });
  socket.end(JSON.stringify({ status, stdout }));
}
