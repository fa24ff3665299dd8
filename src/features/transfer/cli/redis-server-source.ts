/** Connects to the running Redis or Redis Cluster that `omnikv import` is to copy. */

import { realpathSync, statSync } from 'node:fs';

import { OmnikvError } from '../../../core/base/errors.ts';
import { decodeLeniently } from '../../../core/base/text/decode.ts';
import {
  ALL_DATABASES,
  isUrl,
  parseRedisUrl,
  socketAddress,
  SourceConnection,
  RedisClusterSource,
  RedisSource,
  writesBetween,
  type ConnectOptions,
  type Finding,
  type ImportSource,
  type Overview,
  type RedisAddress,
  type WallClock,
  type Writes,
} from '../../redis/key-readers/index.ts';
import { readFlagFile, readFlagText } from '../../../cli/operations/read-input.ts';

export interface ServerOptions {
  readonly passwordFile: string | undefined;
  readonly authorityFile: string | undefined;
  readonly signal: AbortSignal;
  readonly clock?: WallClock;
}

/** One server, or all primaries of a cluster. */
interface Servers {
  readonly keyCount: number;
  read(): AsyncIterable<readonly Finding[]>;
  writes(): Promise<Writes>;
}

const HIDDEN_NODES =
  'the keys on the other nodes of this Redis Cluster: the user needs the rights +cluster|slots and +cluster|nodes';
const SILENCE_MS = 30_000;

/** An inherited stream such as /dev/stdin can be a socket too, but no server listens at it. */
export function isSocketFile(path: string): boolean {
  try {
    return statSync(path).isSocket() && !realpathSync.native(path).startsWith('/dev/fd/');
  } catch {
    return false;
  }
}

/** `url` may also be the path of a socket. The caller closes the source. */
export async function openServerSource(url: string, options: ServerOptions): Promise<ImportSource> {
  const address = isUrl(url) ? parseRedisUrl(url) : socketAddress(url);
  const { passwordFile, authorityFile } = options;
  if (authorityFile !== undefined && !address.isTls) {
    throw new OmnikvError('OMNIKV_USAGE', '--redis-ca needs a URL that begins with rediss://');
  }
  const password =
    passwordFile === undefined
      ? (address.password ?? passwordOfEnvironment())
      : (await readFlagText(passwordFile, '--password-file')).replace(/\n$/, '');
  const authority = authorityFile === undefined ? undefined : await readAuthority(authorityFile);
  const seed = { ...address, password };
  // The nodes of a cluster often announce IP addresses, and share a certificate for the URL's host.
  const connections = new Connections({ authority, alias: seed.host, timeoutMs: SILENCE_MS });
  const close = (): void => connections.close();
  options.signal.addEventListener('abort', close);
  try {
    const databases = ALL_DATABASES.filter((db) => db === (address.db ?? db));
    return sourceOf(await openServers(seed, connections, options.clock), databases, close);
  } catch (error) {
    close();
    throw error;
  }
}

/** The connections of one import, which end together. */
class Connections {
  readonly #options: ConnectOptions;
  readonly #opened: SourceConnection[] = [];
  #isClosed = false;

  constructor(options: ConnectOptions) {
    this.#options = options;
  }

  readonly open = async (address: RedisAddress): Promise<SourceConnection> => {
    if (this.#isClosed) throw new OmnikvError('OMNIKV_INTERRUPTED', 'the import has been stopped');
    const connection = await SourceConnection.open(address, this.#options);
    this.#opened.push(connection);
    if (this.#isClosed as boolean) connection.close();
    return connection;
  };

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#opened) connection.close();
  }
}

async function openServers(
  seed: RedisAddress,
  connections: Connections,
  clock: WallClock | undefined,
): Promise<Servers> {
  let connection = await connections.open(seed);
  const server = new RedisSource((db, commands) => connection.exchange(db, commands), seed, clock);
  const overview = await server.overview();
  const cluster = overview.isClusterNode
    ? await RedisClusterSource.discover(seed, connection.exchange, connections.open, clock)
    : undefined;
  return (
    cluster ??
    singleServer(server, overview, async () => {
      connection.close();
      connection = await connections.open(seed);
    })
  );
}

function singleServer(
  server: RedisSource,
  first: Overview,
  reconnect: () => Promise<void>,
): Servers {
  let overview = first;
  return {
    keyCount: overview.keyCount,
    async *read(): AsyncGenerator<readonly Finding[], void> {
      yield overview.notes.map((note) => ({ note }));
      yield overview.obstacles.map((obstacle) => ({ obstacle }));
      if (overview.isClusterNode) yield [{ obstacle: HIDDEN_NODES }];
      if (overview.isPartial || overview.isClusterNode) yield [{ isPartial: true }];
      yield await server.libraries(overview);
      yield* server.read(overview.databases);
    },
    async writes(): Promise<Writes> {
      // The server may have closed the idle connection.
      await reconnect();
      const before = overview;
      overview = await server.overview();
      return writesBetween(before, overview);
    },
  };
}

function sourceOf(servers: Servers, databases: readonly number[], close: () => void): ImportSource {
  let keyCount = 0;
  return {
    databases,
    get checkedShare() {
      return keyCount / servers.keyCount;
    },
    async *read(): AsyncGenerator<readonly Finding[], void> {
      for await (const run of servers.read()) {
        keyCount += run.filter(
          (each) => 'reason' in each || ('isLast' in each && each.isLast),
        ).length;
        yield run;
      }
    },
    writes: () => servers.writes(),
    close,
  };
}

/** This is the variable that redis-cli reads. */
function passwordOfEnvironment(): string | undefined {
  const password = process.env.REDISCLI_AUTH;
  return password === '' ? undefined : password;
}

/** Node would treat an empty file as no setting, and trust the system's authorities. */
async function readAuthority(path: string): Promise<string> {
  const text = decodeLeniently(await readFlagFile(path, '--redis-ca'));
  if (text.includes('CERTIFICATE-----')) return text;
  throw new OmnikvError('OMNIKV_USAGE', 'the file of --redis-ca holds no certificate in PEM');
}
