/** Reads the key and the credentials that `config/backup.toml` names, and checks its location. */

import { readFile } from 'node:fs/promises';

import { advice, launch, omnikv } from '../../../core/base/advice/index.ts';
import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { decodeLeniently } from '../../../core/base/text/decode.ts';
import type { BackupConfig } from '../cluster/backup-config.ts';
import {
  bucketVariablesIn,
  ENDPOINT_VARIABLES,
  endpointIn,
  PLAIN_VARIABLES,
  type Variables,
} from '../cluster/bucket-variables.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import {
  bucketEndpoint,
  isBucketUrl,
  readKeyFile,
  resolveLocation,
  type EncryptionKey,
} from '../object-store/index.ts';
import { requireArchiveDirectory } from './directory-lock.ts';
import { unusable } from './write/archiver.ts';

/** Undefined removes a variable. */
type VariableChanges = Readonly<Record<string, string | undefined>>;

export interface BackupAccess {
  readonly key: EncryptionKey | undefined;
  readonly variables: VariableChanges;
}

const KEY_VARIABLES = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'];
const PROFILE_VARIABLES = ['AWS_PROFILE', 'AWS_CONFIG_FILE'];

/** Throws if an archiver could not start with these settings. It sends no request to a bucket. */
export async function checkBackup(
  layout: ClusterLayout,
  config: BackupConfig,
): Promise<BackupAccess> {
  const location = resolveLocation(config.location);
  const own = ['data', 'run', 'config', 'logs'].map((name) => `${layout.directory}/${name}`);
  const isWithin = (inner: string, outer: string): boolean => `${inner}/`.startsWith(`${outer}/`);
  if (own.some((path) => isWithin(location, path) || isWithin(path, location)))
    throw unusable(`an archive in ${location} would be among the cluster's own files`);
  const access = await readBackupAccess(config);
  if (isBucketUrl(location)) await rejectStrayEndpoint(config, access.variables);
  else requireArchiveDirectory(location);
  return access;
}

/** Either guess could send the data to the wrong provider: following the variable, or ignoring it. */
async function rejectStrayEndpoint(
  config: BackupConfig,
  configured: VariableChanges,
): Promise<void> {
  if (endpointIn(configured) !== undefined) return;
  const name =
    ENDPOINT_VARIABLES.find((each) => process.env[each]) ?? (await findStrayProfile(config));
  if (name === undefined) return;
  const { location } = config;
  const message = `${name} is set, and selects an endpoint with which the backup in ${location} was not configured`;
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
    suggestions: [
      `If the variable is meant for another program, start omnikv without ${name}.`,
      advice`To store that endpoint: ${launch(omnikv`start --backup ${location}`)}`,
    ],
  });
}

/** Returns the variable of the environment whose profile has another endpoint than the configured settings. */
async function findStrayProfile(config: BackupConfig): Promise<string | undefined> {
  const stray = PROFILE_VARIABLES.filter((name) => process.env[name] && !config.variables?.[name]);
  if (stray.length === 0) return undefined;
  const endpoint = async (): Promise<string | undefined> => {
    const { variables } = await readBackupAccess(config);
    const reset = setVariables(variables);
    return await bucketEndpoint().finally(reset);
  };
  const inherited = await endpoint();
  const reset = setVariables(without(stray));
  return inherited === (await endpoint().finally(reset)) ? undefined : stray[0];
}

export async function readBackupAccess(config: BackupConfig): Promise<BackupAccess> {
  const { location, keyFile, credentialsFile, variables: stored } = config;
  const key = keyFile === undefined ? undefined : await readKeyFile(keyFile);
  if (!isBucketUrl(location)) return { key, variables: {} };
  const profile = (stored ?? process.env).AWS_PROFILE ?? 'default';
  const credentials =
    credentialsFile === undefined ? undefined : await readCredentials(credentialsFile, profile);
  return { key, variables: variableChanges(stored, credentials) };
}

/** A configured endpoint hides the environment's settings, so that no terminal leads the archiver to another bucket. */
export function variableChanges(stored?: Variables, credentials?: Variables): VariableChanges {
  const configured = { ...stored, ...credentials };
  const hasEndpoint = endpointIn(configured) !== undefined;
  return {
    ...(stored && hasEndpoint && without(PLAIN_VARIABLES)),
    ...('AWS_DEFAULT_REGION' in configured && without(['AWS_REGION'])),
    ...(hasEndpoint && without(['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'])),
    ...stored,
    ...(endpointIn(credentials) !== undefined && without(ENDPOINT_VARIABLES)),
    ...(credentials && without(KEY_VARIABLES)),
    ...(credentials?.AWS_ACCESS_KEY_ID !== undefined && without(['AWS_PROFILE'])),
    ...credentials,
  };
}

/** Sets the variables, and returns a function that takes them back before a node could inherit them. */
export function setVariables(variables: VariableChanges = {}): () => void {
  const before = Object.fromEntries(
    Object.keys(variables).map((name) => [name, process.env[name]]),
  );
  for (const [name, value] of Object.entries(variables)) {
    if (value === undefined) Reflect.deleteProperty(process.env, name);
    else process.env[name] = value;
  }
  return () => void setVariables(before);
}

function without(names: readonly string[]): VariableChanges {
  return Object.fromEntries(names.map((name) => [name, undefined]));
}

/** No error quotes the file. */
async function readCredentials(path: string, profile: string): Promise<Variables> {
  const bytes = await readFile(path).catch((error: unknown) => {
    throw new OmnikvError(
      'OMNIKV_INVALID_CONFIG',
      `cannot read the credentials file ${path}: ${reasonOf(error)}`,
    );
  });
  // The AWS SDK reads a file with profiles itself, and only as UTF-8.
  const variables = /^\[.+\]/m.test(bytes.toString())
    ? { AWS_SHARED_CREDENTIALS_FILE: path, AWS_PROFILE: profile }
    : bucketVariablesIn(decodeLeniently(bytes));
  if (variables !== undefined) return variables;
  throw new OmnikvError(
    'OMNIKV_INVALID_CONFIG',
    `the credentials file ${path} has no AWS_ variable`,
    {
      suggestions: ['Write one line each for AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=…'],
    },
  );
}
