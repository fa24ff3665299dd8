/**
 * Copies a running Redis for `omnikv import`. The source is read twice: first to say what cannot be
 * copied before anything is written, and then to copy. Neither pass keeps the data.
 */

import { OmnikvError } from '../../core/errors.js';
import { openRawInput, readError } from '../../core/files/index.js';
import { MAX_REDIS_KEY_BYTES } from '../../core/kv/model/format-constants.js';
import { printable } from '../../core/text.js';
import {
  describeKey,
  parseRedisUrl,
  RedisConnection,
  RedisSource,
  workOf,
  type KeyPiece,
  type KeyWriter,
  type Obstacle,
  type Overview,
} from '../../core/transfer/index.js';
import { counted } from '../terminal/counted.js';

export interface RedisImportOptions {
  readonly passwordFile: string | undefined;
  readonly authorityFile: string | undefined;
  /** The bytes to put before every key. */
  readonly prefix: string;
  readonly signal: AbortSignal;
  readonly note: (text: string) => void;
}

type Place = Pick<KeyPiece, 'db' | 'key'>;

const SILENCE_MS = 30_000;
const MAX_OPTION_LENGTH = 1_024 * 1_024;
/** Further obstacles are only counted, so that the memory and the output stay bounded. */
const MAX_NAMED_OBSTACLES = 1_000;

export class RedisImport {
  /** The keys that the survey found to be copyable. */
  keyCount = 0;
  /** The sum of `workOf` over their pieces. */
  work = 0;
  /** What the latest pass could not copy. */
  obstacleCount = 0;
  readonly #connection: RedisConnection;
  readonly #source: RedisSource;
  readonly #overview: Overview;
  readonly #options: RedisImportOptions;
  readonly #named = new Set<string>();
  /** Keys whose obstacle lies after their first piece. The copy leaves the cluster's key alone. */
  readonly #skipped = new Set<string>();

  private constructor(
    connection: RedisConnection,
    source: RedisSource,
    overview: Overview,
    options: RedisImportOptions,
  ) {
    this.#connection = connection;
    this.#source = source;
    this.#overview = overview;
    this.#options = options;
    options.signal.addEventListener('abort', () => connection.close());
  }

  /** The caller closes the import. */
  static async open(url: string, options: RedisImportOptions): Promise<RedisImport> {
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
    const connection = await RedisConnection.open(
      { ...address, password },
      { authority, timeoutMs: SILENCE_MS },
    );
    try {
      const source = new RedisSource(connection.exchange, address);
      return new RedisImport(connection, source, await source.overview(), options);
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  get surveyedShare(): number {
    return (this.keyCount + this.obstacleCount) / this.#overview.keyCount;
  }

  async survey(): Promise<void> {
    for (const note of this.#overview.notes) this.#options.note(note);
    await this.#read(
      (piece) => {
        this.work += workOf(piece);
        if (piece.isLast) this.keyCount += 1;
      },
      (obstacle) => {
        const isRemembered = obstacle.pieceCount > 0 && this.#skipped.size < MAX_NAMED_OBSTACLES;
        if (isRemembered) this.#skipped.add(placeOf(obstacle));
      },
    );
  }

  /** Returns whether the source accepted writes since the start of the survey. */
  async copy(writer: KeyWriter): Promise<boolean> {
    const isSkipped = (key: Place): boolean =>
      this.#skipped.size > 0 && this.#skipped.has(placeOf(key));
    await this.#read(
      (piece) => (isSkipped(piece) ? undefined : writer.write(piece)),
      (obstacle) => {
        if (obstacle.pieceCount > 0 && !isSkipped(obstacle)) writer.abandon(obstacle);
      },
    );
    await writer.flush();
    return (await this.#source.overview()).changeMark !== this.#overview.changeMark;
  }

  close(): void {
    this.#connection.close();
  }

  async #read(
    onPiece: (piece: KeyPiece) => Promise<void> | void,
    onObstacle: (obstacle: Obstacle) => void,
  ): Promise<void> {
    const { prefix, signal, note } = this.#options;
    this.obstacleCount = 0;
    for (const obstacle of this.#overview.obstacles) this.#report(obstacle);
    for await (const findings of this.#source.read(this.#overview.databases)) {
      signal.throwIfAborted();
      for (const finding of findings) {
        const key = prefix + finding.key;
        if ('reason' in finding) {
          this.#report(`${describeKey(finding)}: ${finding.reason}`);
          if (key.length <= MAX_REDIS_KEY_BYTES) onObstacle({ ...finding, key });
        } else if (key.length <= MAX_REDIS_KEY_BYTES) await onPiece({ ...finding, key });
        else if (finding.isLast)
          this.#report(`${describeKey(finding)}: the prefix makes it too long`);
      }
    }
    const unnamedCount = this.obstacleCount - MAX_NAMED_OBSTACLES;
    if (unnamedCount > 0) note(`cannot copy ${counted(unnamedCount, 'further key')}`);
  }

  /** The second pass names only what the first one has not. */
  #report(obstacle: string): void {
    this.obstacleCount += 1;
    if (this.obstacleCount > MAX_NAMED_OBSTACLES || this.#named.has(obstacle)) return;
    this.#named.add(obstacle);
    this.#options.note(printable(`cannot copy ${obstacle}`));
  }
}

/** This is the variable that redis-cli reads. */
function passwordOfEnvironment(): string | undefined {
  const password = process.env.REDISCLI_AUTH;
  return password === '' ? undefined : password;
}

function placeOf({ db, key }: Place): string {
  return `${db} ${key}`;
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
