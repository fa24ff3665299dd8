/** The address of a node, and its text form. Only the transport connects to one. */

import { OmnikvError } from './errors.ts';

/** The port of an address that names none. */
export const DEFAULT_PORT = 16_664;
export const MAX_PORT = 65_535;
const MAX_HOST_LENGTH = 253;

/** A Unix domain socket on this machine. */
export interface UnixEndpoint {
  readonly kind: 'unix';
  readonly path: string;
}

/** A TCP port. A node's port for peers and clients always speaks TLS. */
export interface TcpEndpoint {
  readonly kind: 'tcp';
  /** A name or an IP address, in lower case. An IPv6 address has no brackets here. */
  readonly host: string;
  readonly port: number;
}

export type Endpoint = UnixEndpoint | TcpEndpoint;

/**
 * The endpoints of the nodes, by pid. An endpoint is resolved again for each connection, because a
 * node's address can change. The result of `keys` changes as nodes are added and removed.
 */
export type Endpoints = Pick<ReadonlyMap<number, () => Endpoint>, 'get' | 'keys'>;

export function unixEndpoint(path: string): UnixEndpoint {
  return { kind: 'unix', path };
}

export function tcpEndpoint(host: string, port: number = DEFAULT_PORT): TcpEndpoint {
  return { kind: 'tcp', host, port };
}

/** The inverse of `parseEndpoint`. Equal endpoints have equal strings. */
export function formatEndpoint(endpoint: Endpoint): string {
  if (endpoint.kind === 'unix') return `unix:${endpoint.path}`;
  const { host, port } = endpoint;
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Parses `unix:/absolute/path`, or a form of `parseTcpEndpoint`. Throws `OMNIKV_USAGE`. */
export function parseEndpoint(text: string): Endpoint {
  if (!/^unix:(?![0-9]+$)/.test(text)) return parseTcpEndpoint(text);
  const path = text.slice('unix:'.length);
  if (!path.startsWith('/') || path.includes('\0')) {
    throw invalid(text, 'the path of a Unix socket must be absolute');
  }
  return unixEndpoint(path);
}

/** Parses `HOST`, `HOST:PORT`, `[IPV6]` or `[IPV6]:PORT`. Throws `OMNIKV_USAGE`. */
export function parseTcpEndpoint(text: string, defaultPort: number = DEFAULT_PORT): TcpEndpoint {
  const result = readTcpEndpoint(text, defaultPort);
  if (typeof result === 'string') throw invalid(text, result);
  return result;
}

/** Like `parseTcpEndpoint`, but returns the reason if the text is not an address. */
export function readTcpEndpoint(
  text: string,
  defaultPort: number = DEFAULT_PORT,
): TcpEndpoint | string {
  if (text.includes('/')) return 'it must not contain a scheme or a path';
  if (text.includes('@')) return 'it must not contain a user name';
  const match = /^(?:\[([^\]]*)\]|([^:[\]]*))(?::([^:]*))?$/.exec(text);
  if (match === null) return 'an IPv6 address needs brackets, as in [::1]:16664';
  const [, ipv6, name = '', digits = String(defaultPort)] = match;
  const port = /^[0-9]{1,5}$/.test(digits) ? Number(digits) : 0;
  if (port < 1 || port > MAX_PORT) return `the port must be a number from 1 to ${MAX_PORT}`;
  const host = ipv6 === undefined ? canonicalName(name) : canonicalIpv6(ipv6);
  return host === undefined ? 'the host is not a name or an IP address' : tcpEndpoint(host, port);
}

/** Whether the host means "every interface". A node can listen there, but cannot be dialled. */
export function isWildcard({ host }: TcpEndpoint): boolean {
  // The resolver reads one to four decimal, octal or hexadecimal numbers as an IPv4 address.
  const isZeroIpv4 = /^(?:0x)?0+(?:\.(?:0x)?0+){0,3}$/i.test(host);
  // The last form is 0.0.0.0, mapped to IPv6.
  return isZeroIpv4 || host === '::' || host === '::ffff:0:0';
}

function canonicalName(name: string): string | undefined {
  if (name.length > MAX_HOST_LENGTH) return undefined;
  // The resolver would read a shorthand such as `0` or `127.1` as an IPv4 address.
  if (/^[0-9.]+$/.test(name)) return isIpv4(name) ? name : undefined;
  return /^\w[\w-]{0,62}(?:\.\w[\w-]{0,62})*\.?$/.test(name) ? name.toLowerCase() : undefined;
}

function isIpv4(text: string): boolean {
  const parts = text.split('.');
  return parts.length === 4 && parts.every((part) => String(Number(part) & 0xff) === part);
}

function canonicalIpv6(address: string): string | undefined {
  const url = `http://[${address}]`;
  if (!/^[0-9a-f:.]+$/i.test(address) || !URL.canParse(url)) return undefined;
  return new URL(url).hostname.slice(1, -1);
}

function invalid(text: string, reason: string): OmnikvError {
  // What precedes an `@` may be a password.
  const shown = JSON.stringify(text.slice(text.lastIndexOf('@') + 1).slice(0, 100));
  return new OmnikvError('OMNIKV_USAGE', `${shown} is not a valid address: ${reason}`, {
    suggestions: [`Write HOST, HOST:PORT or [IPV6]:PORT. The default port is ${DEFAULT_PORT}.`],
  });
}
