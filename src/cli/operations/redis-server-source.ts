/** Connects to the running Redis that `omnikv import` is to copy. */

import { OmnikvError } from '../../core/base/errors.js';
import { openRawInput, readError } from '../../core/tools/files/index.js';
import {
  ALL_DATABASES,
  parseRedisUrl,
  SourceConnection,
  RedisSource,
  writesBetween,
  type Finding,
  type ImportSource,
} from '../../core/tools/redis-transfer/index.js';

export interface ServerOptions {
  readonly passwordFile: string | undefined;
  readonly authorityFile: string | undefined;
  readonly signal: AbortSignal;
}

const SILENCE_MS = 30_000;
const MAX_OPTION_LENGTH = 1_024 * 1_024;
const REMEDY = 'stop its clients and import again with --replace';
const WARNINGS = {
  none: undefined,
  some: `the Redis accepted writes meanwhile, and the copy may lack them; ${REMEDY}`,
  unknown: `the Redis may have accepted writes meanwhile, and the copy may lack them; ${REMEDY}`,
} as const;

/** The caller closes the source. */
export async function openServerSource(url: string, options: ServerOptions): Promise<ImportSource> {
  const address = parseRedisUrl(url);
  const { passwordFile, authorityFile } = options;
  if (authorityFile !== undefined && !address.isTls) {
    throw new OmnikvError('OMNIKV_USAGE', '--redis-ca needs a URL that begins with rediss://');
  }
  const password =
    passwordFile === undefined
      ? (address.password ?? passwordOfEnvironment())
      : (await readOption('--password-file', passwordFile)).replace(/\r?\n$/, '');
  const authority = authorityFile === undefined ? undefined : await readAuthority(authorityFile);
  const connection = await SourceConnection.open(
    { ...address, password },
    { authority, timeoutMs: SILENCE_MS },
  );
  const close = (): void => connection.close();
  options.signal.addEventListener('abort', close);
  try {
    const databases = ALL_DATABASES.filter((db) => db === (address.db ?? db));
    return await sourceOf(new RedisSource(connection.exchange, address), databases, close);
  } catch (error) {
    close();
    throw error;
  }
}

async function sourceOf(
  server: RedisSource,
  databases: readonly number[],
  close: () => void,
): Promise<ImportSource> {
  const overview = await server.overview();
  let keyCount = 0;
  return {
    databases,
    isLive: true,
    get checkedShare() {
      return keyCount / overview.keyCount;
    },
    async *read(): AsyncGenerator<readonly Finding[], void> {
      yield overview.notes.map((note) => ({ note }));
      yield overview.obstacles.map((obstacle) => ({ obstacle }));
      if (overview.isPartial) yield [{ isPartial: true }];
      yield await server.libraries(overview);
      for await (const run of server.read(overview.databases)) {
        keyCount += run.filter((finding) => 'reason' in finding || finding.isLast).length;
        yield run;
      }
    },
    // The copy is complete even if the server has stopped, or has closed the idle connection.
    changeWarning: () =>
      server.overview().then(
        (latest) => WARNINGS[writesBetween(overview, latest)],
        () => WARNINGS.unknown,
      ),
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
  const text = await readOption('--redis-ca', path);
  if (text.includes('CERTIFICATE-----')) return text;
  throw new OmnikvError('OMNIKV_USAGE', 'the file of --redis-ca holds no certificate in PEM');
}

async function readOption(flag: string, path: string): Promise<string> {
  try {
    let text = '';
    for await (const chunk of openRawInput(path).setEncoding('utf8')) {
      text += chunk as string;
      if (text.length > MAX_OPTION_LENGTH) {
        throw new OmnikvError('OMNIKV_USAGE', `the file of ${flag} is larger than 1 MiB`);
      }
    }
    return text;
  } catch (cause) {
    throw readError(path, cause, `${flag} FILE names a file, - is standard input`);
  }
}
