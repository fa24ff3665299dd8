/** A gateway with TLS, whose certificate comes from an authority that release 0.2.0 created. */

import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { freePorts } from '../../bench/ports.ts';
import { ROOT } from '../style/sources.ts';
import type { TempCluster } from './temp-cluster.ts';

export interface TlsGateway {
  /** The same gateway by its name and by its IP address. */
  readonly urls: readonly string[];
  readonly authorityFile: string;
}

/** Steps of a rotation after which clients must accept the gateway, given the current `tls/ca.pem`. */
export const ROTATION_STEPS = [
  ['before a rotation', []],
  ['with both authorities, before the switch', ['rotate']],
  ['with both authorities, after the switch', ['switch', '--yes']],
] as const;

export async function takeStep(cluster: TempCluster, words: readonly string[]): Promise<void> {
  if (words.length > 0) await cluster.ok('authority', ...words);
}

export async function startTlsGateway(cluster: TempCluster): Promise<TlsGateway> {
  const [port] = await freePorts(1);
  await cluster.ok('init', '--nodes', '1');
  const released = join(ROOT, 'test/compat/releases/18c3494f/hosts/db1/tls');
  cpSync(released, cluster.path('tls'), { recursive: true });
  writeFileSync(cluster.path('password'), 'secret');
  const settings = [`listen = "127.0.0.1:${port}"`, 'tls = true', 'password_file = "password"'];
  writeFileSync(cluster.path('config', 'redis.toml'), settings.join('\n'));
  await cluster.ok('start');
  return {
    urls: ['localhost', '127.0.0.1'].map((host) => `rediss://default:secret@${host}:${port}`),
    authorityFile: cluster.path('tls', 'ca.pem'),
  };
}
