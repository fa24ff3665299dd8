/** The gateway's files in a cluster directory, and the proofs that they are the cluster's own (S15). */

import { join } from 'node:path';

import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import type { Place } from '../../../core/cluster/directory/cluster-handle.ts';
import {
  byContentOr,
  fileRules,
  isSettings,
  LOG_LINE,
  logOf,
  ownIf,
  PROOFS,
  type FileInspector,
  type Owner,
} from '../../../core/cluster/directory/file-proofs.ts';
import { requireNames, withRotated } from '../../../core/cluster/directory/own-files.ts';

/** The keys of the settings in redis-config.ts, which this file must not load because of its TOML parser. */
export const REDIS_KEYS = [
  'port',
  'password_file',
  'no_password',
  'listen',
  'advertise',
  'names',
  'tls',
  'certificate_file',
  'key_file',
  'master_name',
  'cluster_mode',
  'http',
] as const;

const GATEWAY = String.raw`redis(?:[1-9]\d{0,9})?`;
const gatewayFile = byContentOr(hasGateway);

export const GATEWAY_FILES = fileRules([
  ['config/redis.toml', 'settings', (inspector) => ownIf(hasSettings(inspector))],
  ['config/gateway.password', 'settings', password],
  [`logs/${GATEWAY}.log(?:.1)?`, 'runtime', logOf(hasGateway)],
  [`logs/${GATEWAY}.log.stderr`, 'runtime', logOf(hasGateway, true)],
  [`run/${GATEWAY}.sock`, 'runtime', PROOFS.socket],
  [`run/${GATEWAY}.json`, 'runtime', gatewayFile(/"osPid"/)],
  [`run/${GATEWAY}.report(?:.json)?`, 'runtime', gatewayFile(/^\{.*\} +$/)],
]);

/** Call this before a gateway is configured. */
export function requireGatewayNames(place: Place): void {
  requireNames(place, [place.layout.redisConfigFile, ...gatewayNames(place.layout)]);
}

/** The paths that a running gateway writes. */
export function gatewayNames(layout: ClusterLayout): readonly string[] {
  return [
    layout.redisRunFile,
    layout.redisReportFile,
    join(layout.runDirectory, `${layout.gatewayName}.sock`),
    ...withRotated(layout.redisLogFile),
  ];
}

function hasSettings(inspector: FileInspector): boolean {
  return isSettings(inspector, 'config/redis.toml', REDIS_KEYS);
}

function hasGateway(inspector: FileInspector): boolean {
  return hasSettings(inspector) || inspector.matches('logs/redis.log', LOG_LINE);
}

function password(inspector: FileInspector, name: string): Owner {
  const setting = /^\s*password_file\s*=.*config\/gateway\.password["']/m;
  if (hasGateway(inspector) && inspector.matches('config/redis.toml', setting)) return 'own';
  // A command may have died between writing the password and the setting.
  return inspector.matches(name, /^[0-9a-f]{32}\n$/) ? 'shared' : 'foreign';
}
