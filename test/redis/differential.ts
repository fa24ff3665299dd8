/** Sends the same random commands to omnikv and to a real redis-server, and compares the replies. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import type { Arguments } from '../../src/core/redis/model/connection.js';
import type { ProtocolVersion } from '../../src/core/keyspace/model/reply-writer.js';
import { Prng } from '../../src/core/simulator/base/prng.js';
import { TempCluster } from '../support/temp-cluster.js';
import { untilListening } from '../support/until.js';
import { libraryScripts } from './library-scripts.js';
import { RandomCommands, TIME_SLOT_MS } from './random-commands.js';

/** A reply as it was on the wire: its type byte and text, or a header followed by the elements. */
type WireReply = string | WireReply[];

/** Pipelines the commands on one connection, and returns their replies. */
type Exchange = (commands: readonly Arguments[]) => Promise<WireReply[]>;

/** Declares the tests, which send this many commands in all. */
export function differentialTests(commandCount: number): void {
  describe.skipIf(!hasRedis7())('random commands', () => {
    let cluster: TempCluster;
    beforeAll(async () => {
      cluster = new TempCluster();
      await cluster.ok('init', '--redis');
      await cluster.ok('start');
    });
    afterAll(() => cluster.dispose());

    test.each([2, 3] as const)(
      'get the same replies as from Redis in RESP%i',
      { timeout: 900_000 },
      async (protocol) => {
        const omnikv = await SocketExchange.open(
          realpathSync(cluster.path('run', 'redis.sock')),
          protocol,
        );
        try {
          await omnikv.exchange([['FLUSHALL'], ['SCRIPT', 'FLUSH']]);
          const options = {
            seed: `differential ${protocol}`,
            commandCount: commandCount / 2,
            protocol,
          };
          expect(await compareWithRedis(omnikv.exchange, options)).toEqual([]);
        } finally {
          omnikv.close();
        }
      },
    );
  });
}

/** Later versions of Redis word a few errors differently. */
function hasRedis7(): boolean {
  const isFound = /v=7\.0\./.test(String(spawnSync('redis-server', ['--version']).stdout));
  if (!isFound)
    console.warn('redis-server 7.0 is not installed, so the comparison with it is skipped');
  return isFound;
}

/** Describes the first command whose replies differ, after those that preceded it. Both stores must be empty. */
async function compareWithRedis(
  omnikv: Exchange,
  options: {
    readonly seed: string;
    readonly commandCount: number;
    readonly protocol: ProtocolVersion;
  },
): Promise<string[]> {
  const directory = await mkdtemp(join(tmpdir(), 'omnikv-redis-'));
  const path = join(directory, 'redis.sock');
  const settings = [
    '--port',
    '0',
    '--unixsocket',
    path,
    '--dir',
    directory,
    '--save',
    '',
    '--databases',
    '1',
  ];
  const server = spawn('redis-server', settings, { stdio: 'ignore' });
  try {
    await untilListening(path);
    const redis = await SocketExchange.open(path, options.protocol);
    try {
      return await compare(omnikv, redis.exchange, new Prng(options.seed), options.commandCount);
    } finally {
      redis.close();
    }
  } finally {
    server.kill('SIGKILL');
    await once(server, 'exit');
    await rm(directory, { recursive: true });
  }
}

async function compare(
  omnikv: Exchange,
  redis: Exchange,
  prng: Prng,
  commandCount: number,
): Promise<string[]> {
  const [[, seconds]] = (await redis([['TIME']])) as [string[]];
  const startMs = Number(seconds!.slice(1)) * 1_000;
  const random = new RandomCommands(prng.split('commands'), startMs, libraryScripts());
  for (let count = 0; count < commandCount;) {
    const commands = Array.from({ length: prng.pick([1, 3, 20, 100]) }, () => random.next()).flat();
    count += commands.length;
    const [ours, theirs] = await Promise.all([omnikv(commands), redis(commands)]);
    const [actual, expected] = [
      normalizeAll(commands, ours, startMs),
      normalizeAll(commands, theirs, startMs),
    ];
    const at = actual.findIndex((reply, i) => !isDeepStrictEqual(reply, expected[i]));
    if (at < 0) continue;
    const lines = commands
      .slice(Math.max(0, at - 20), at + 1)
      .map((command) => JSON.stringify(command));
    return [
      ...lines,
      `omnikv: ${JSON.stringify(ours[at])}`,
      `Redis: ${JSON.stringify(theirs[at])}`,
    ];
  }
  return [];
}

/** The elements of EXEC's reply belong to the commands that were queued. */
function normalizeAll(
  commands: readonly Arguments[],
  replies: readonly WireReply[],
  startMs: number,
): WireReply[] {
  let queued: Arguments[] = [];
  return replies.map((reply, at) => {
    const command = commands[at]!;
    const name = command[0]!.toLowerCase();
    if (reply === '+QUEUED') queued.push(command);
    else if (name === 'multi' && reply === '+OK') queued = [];
    else if (name === 'exec' && Array.isArray(reply)) {
      return reply.map((each, i) =>
        i === 0 ? each : normalize(queued[i - 1]![0]!.toLowerCase(), each, startMs),
      );
    }
    return normalize(name, reply, startMs);
  });
}

/** Removes the differences that docs/redis.md lists, and those that two Redis servers also have. */
function normalize(name: string, reply: WireReply, startMs: number): WireReply {
  const slot = (time: WireReply, unitMs: number, fromMs: number): WireReply => {
    if (typeof time !== 'string' || !/^:\d/.test(time)) return time;
    return `slot ${Math.round((Number(time.slice(1)) * unitMs - fromMs) / TIME_SLOT_MS)}`;
  };
  switch (name) {
    case 'ttl':
    case 'pttl':
      return slot(reply, name === 'ttl' ? 1_000 : 1, 0);
    case 'expiretime':
    case 'pexpiretime':
      return slot(reply, name === 'expiretime' ? 1_000 : 1, startMs);
    case 'keys':
      return Array.isArray(reply) ? reply.toSorted() : reply;
    case 'scan':
      return Array.isArray(reply) ? reply.map((part) => normalize('keys', part, startMs)) : reply;
    case 'randomkey':
      return /^\$./s.test(String(reply)) ? 'some key' : reply;
    case 'eval':
    case 'evalsha':
      // The rate limiters reply with a count and a TTL. Lua rounds the count to a double.
      if (Array.isArray(reply))
        return [String(reply[1]).replace(/^(:-?\d{15})\d+$/, 'huge'), slot(reply[2]!, 1, 0)];
      // omnikv does not name the line of the script in an error.
      return reply.replace(/ script: [0-9a-f]{40}, on @user_script:\d+\.$/, '');
    default:
      return reply;
  }
}

/** Parses as many whole replies as the bytes contain, and returns them with the rest. */
function parseReplies(bytes: string): [WireReply[], string] {
  let at = 0;
  const parse = (): WireReply | undefined => {
    const end = bytes.indexOf('\r\n', at);
    if (end < 0) return undefined;
    const line = bytes.slice(at, end);
    const length = Number(line.slice(1));
    at = end + 2;
    if (!'$*%'.includes(line[0]!)) return line;
    if (length < 0) return `null ${line[0]}`;
    if (line[0] === '$') {
      at += length + 2;
      return at > bytes.length ? undefined : `$${bytes.slice(end + 2, at - 2)}`;
    }
    const items: WireReply[] = [line];
    while (items.length <= length * (line[0] === '%' ? 2 : 1)) {
      const item = parse();
      if (item === undefined) return undefined;
      items.push(item);
    }
    return items;
  };
  const replies: WireReply[] = [];
  for (;;) {
    const start = at;
    const reply = parse();
    if (reply === undefined) return [replies, bytes.slice(start)];
    replies.push(reply);
  }
}

class SocketExchange {
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<string>;

  private constructor(path: string) {
    this.#socket = connect(path).setEncoding('latin1');
    this.#chunks = this.#socket[Symbol.asyncIterator]() as AsyncIterator<string>;
  }

  static async open(path: string, protocol: ProtocolVersion): Promise<SocketExchange> {
    const opened = new SocketExchange(path);
    await opened.exchange([['HELLO', String(protocol)]]);
    return opened;
  }

  readonly exchange: Exchange = async (commands) => {
    const encoded = commands.map(
      (args) =>
        `*${args.length}\r\n${args.map((each) => `$${each.length}\r\n${each}\r\n`).join('')}`,
    );
    this.#socket.write(encoded.join(''), 'latin1');
    const replies: WireReply[] = [];
    let unparsed = '';
    while (replies.length < commands.length) {
      const chunk = await this.#chunks.next();
      if (chunk.done === true) throw new Error('the server closed the connection');
      const [parsed, rest] = parseReplies(unparsed + chunk.value);
      replies.push(...parsed);
      unparsed = rest;
    }
    return replies;
  };

  close(): void {
    this.#socket.destroy();
  }
}
