/** Parses the URL of a Redis server. No error repeats the URL, because it may hold a password. */

import { OmnikvError } from '../../../core/base/errors.ts';

export interface RedisAddress {
  readonly host: string;
  readonly port: number;
  /** If this is set, `host` is only the default for a cluster node that announces no host. */
  readonly socketPath?: string | undefined;
  readonly isTls: boolean;
  readonly username: string | undefined;
  readonly password: string | undefined;
  /** The database in the URL's path. Undefined stands for all databases. */
  readonly db: number | undefined;
  /** The URL without the user and the password, for messages. */
  readonly name: string;
}

const DEFAULT_PORT = 6379;
/** Whether each scheme uses TLS. */
const SCHEMES: ReadonlyMap<string, boolean> = new Map([
  ['redis:', false],
  ['rediss:', true],
  ['valkey:', false],
  ['valkeys:', true],
]);

const SOCKET_SCHEME = /^(?:redis\+|valkey\+)?unix:\/\//i;
/** The class URL rejects a user without a host. */
const SOCKET_PARTS = /^(?:([^:/]*)(?::([^/]*))?@)?(\/[^?#]+)(?:\?db=(\d{1,9}))?$/;

/** Accepts any scheme, so that no URL is taken for a file, whose name an error would repeat. */
export function isUrl(text: string): boolean {
  return /^\s*[a-z][\w+.-]*:\/\//i.test(text);
}

export function parseRedisUrl(text: string): RedisAddress {
  if (SOCKET_SCHEME.test(text)) return parseSocketUrl(text.replace(SOCKET_SCHEME, ''));
  if (!URL.canParse(text)) throw invalid('cannot be parsed');
  const url = new URL(text);
  const isTls = SCHEMES.get(url.protocol);
  if (isTls === undefined)
    throw invalid('must begin with redis://, rediss://, valkey://, valkeys:// or unix://');
  if (url.hostname === '') throw invalid('has no host');
  if (url.search !== '' || url.hash !== '') throw invalid('must not have a query or a fragment');
  const path = /^(?:\/(\d{1,9})?)?$/.exec(url.pathname);
  if (path === null) throw invalid('has a path that is not the number of a database');
  const port = url.port === '' ? DEFAULT_PORT : Number(url.port);
  return {
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port,
    isTls,
    username: decoded(url.username),
    password: decoded(url.password),
    db: path[1] === undefined ? undefined : Number(path[1]),
    name: `${url.protocol}//${url.hostname}:${port}`,
  };
}

export function socketAddress(socketPath: string): RedisAddress {
  return { ...parseRedisUrl('redis://localhost'), socketPath, name: socketPath };
}

function parseSocketUrl(rest: string): RedisAddress {
  const [, username = '', password = '', path, db] = SOCKET_PARTS.exec(rest) ?? [];
  if (path === undefined) throw invalid('of a socket must be unix://[USER@]/PATH[?db=DATABASE]');
  return {
    ...socketAddress(decoded(path)!),
    username: decoded(username),
    password: decoded(password),
    db: db === undefined ? undefined : Number(db),
  };
}

function decoded(text: string): string | undefined {
  try {
    return text === '' ? undefined : decodeURIComponent(text);
  } catch {
    throw invalid('has an invalid percent escape');
  }
}

function invalid(problem: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', `the Redis URL ${problem}`, {
    suggestions: [
      'The form is redis://[USER@]HOST[:PORT][/DATABASE], or rediss:// for TLS.',
      'Give the password with --password-file, or in the variable REDISCLI_AUTH.',
    ],
  });
}
