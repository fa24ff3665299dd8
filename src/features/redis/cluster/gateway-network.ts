/** Decides where a Redis gateway listens, how clients reach it, and which certificate it presents. */

import { hostname } from 'node:os';

import { advice, omnikv, type Advice } from '../../../core/base/advice/index.ts';
import {
  readServerCertificate,
  type CertificateFiles,
} from '../../hosts/certificates/server-certificate.ts';
import { loadNodeConfig } from '../../../core/config/node-config.ts';
import { DEFAULT_REDIS_PORT, type RedisConfig } from './redis-config.ts';
import {
  formatEndpoint,
  isWildcard,
  parseTcpEndpoint,
  tcpEndpoint,
  type TcpEndpoint,
} from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';

export interface GatewayNetwork {
  readonly listen: TcpEndpoint;
  /** The address that clients dial. */
  readonly advertise: TcpEndpoint;
  /** Undefined for plain TCP. */
  readonly tls: CertificateSource | undefined;
}

export type CertificateSource =
  | { readonly kind: 'authority'; readonly hosts: readonly string[] }
  | ({ readonly kind: 'files' } & CertificateFiles);

/** With these, the certificate is also valid through a forwarded port. */
const LOOPBACK_HOSTS = ['localhost', '127.0.0.1', '::1'];

/**
 * Returns undefined without `listen`. Throws `OMNIKV_INVALID_CONFIG` for settings that contradict
 * each other, and for a certificate that cannot be used.
 */
export function gatewayNetwork(
  config: RedisConfig,
  cluster: Cluster | undefined,
): GatewayNetwork | undefined {
  if (config.listen === undefined) {
    if (config.tls !== true && (config.certificateFile ?? config.keyFile) === undefined)
      return undefined;
    throw invalid('TLS is configured, but listen is not', 'Set listen, such as "[::]:6379".');
  }
  const listen = parseTcpEndpoint(config.listen, DEFAULT_REDIS_PORT);
  if (listen.port === config.port && (isWildcard(listen) || listen.host === '127.0.0.1')) {
    throw invalid(`port and listen both use port ${listen.port}`, 'Remove port, or change it.');
  }
  if (config.noPassword === true && !isLoopback(listen)) {
    throw invalid(
      `other hosts can reach ${formatEndpoint(listen)}, so the gateway needs a password`,
      'Omit --no-password, and remove no_password from config/redis.toml if it is there.',
    );
  }
  const nodeHosts = cluster === undefined ? [] : advertisedHosts(cluster);
  const ownHost = isWildcard(listen) ? (nodeHosts[0] ?? hostname().toLowerCase()) : listen.host;
  const advertise =
    config.advertise === undefined
      ? tcpEndpoint(ownHost, listen.port)
      : parseTcpEndpoint(config.advertise, listen.port);
  const files = certificateFiles(config);
  if (files !== undefined) return { listen, advertise, tls: { kind: 'files', ...files } };
  if (!(config.tls ?? !isLoopback(listen))) return { listen, advertise, tls: undefined };
  if (cluster === undefined || cluster.pids.length === 0) {
    throw invalid(
      `${formatEndpoint(listen)} needs a certificate, and only a node's directory can issue one`,
      advice`Name one with certificate_file and key_file in config/redis.toml, or with the flags --certificate and --key of ${omnikv`redis`}`,
      'On a network that you trust, tls = false in that file, or --no-tls, allows plain TCP.',
    );
  }
  const hosts = [advertise.host, ownHost, ...nodeHosts, ...(config.names ?? []), ...LOOPBACK_HOSTS];
  return { listen, advertise, tls: { kind: 'authority', hosts } };
}

function certificateFiles({
  certificateFile,
  keyFile,
  tls,
}: RedisConfig): CertificateFiles | undefined {
  if (certificateFile === undefined) {
    if (keyFile === undefined) return undefined;
    throw invalid('a key is given without a certificate', 'Name the certificate as well.');
  }
  if (tls === false)
    throw invalid('a certificate is given, but TLS is off', 'Remove one of the two.');
  const files = { certificateFile, keyFile: keyFile ?? certificateFile };
  // A mistake must show before a running gateway is stopped for a restart.
  readServerCertificate(files);
  return files;
}

function advertisedHosts(cluster: Cluster): readonly string[] {
  return cluster.pids.flatMap(
    (pid) => loadNodeConfig({ ...cluster, pid }).network?.advertise.host ?? [],
  );
}

/** Any other name counts as a network address, whatever it resolves to at the moment. */
export function isLoopback({ host }: TcpEndpoint): boolean {
  return host === 'localhost' || host === '::1' || /^127(?:\.\d+){3}$/.test(host);
}

function invalid(problem: string, ...suggestions: Advice[]): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_CONFIG', `Redis gateway: ${problem}`, { suggestions });
}
