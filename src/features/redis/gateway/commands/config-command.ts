/** CONFIG, which reports the Redis settings that come closest to what omnikv does. */

import { OmnikvError } from '../../../../core/base/errors.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { asCString, wrongArity } from '../../engine/model/errors.ts';
import { Glob } from '../../engine/model/glob.ts';
import { errorReply, OK, type Reply } from '../../engine/model/reply.ts';
import { REDIS_DATABASES } from '../../../../core/store/kv/model/format-constants.ts';
import { findStoredSetting, STORED_SETTINGS } from '../../engine/model/stored-settings.ts';
import { MatchMeter } from '../model/match-meter.ts';
import type { ClientState, GatewayCommand } from './client-state.ts';
import { resetCounters } from './counters.ts';
import { readFigures } from './figures.ts';
import { withoutUnit } from './tuning-settings.ts';
import { getStored, setStored } from './stored-settings.ts';
import { withSubcommands } from './subcommands.ts';

/** Each pattern is compiled and matched on the event loop, which all clients share. */
const MAX_PATTERNS = 64;

/** `maxmemory` is the cluster's quota. It is missing unless it is wanted and the leader answers. */
async function fixedSettings(
  client: ClientState,
  wantsQuota: boolean,
): Promise<Map<string, string>> {
  const { gateway } = client;
  const usage = wantsQuota ? (await readFigures(client)).usage : undefined;
  const settings = {
    appendonly: 'yes',
    'cluster-enabled': gateway.mode === 'cluster' ? 'yes' : 'no',
    databases: REDIS_DATABASES,
    maxclients: gateway.maxConnections,
    ...(usage && { maxmemory: usage.quotaBytes }),
    'min-replicas-to-write': 0,
    port: gateway.port,
    'proto-max-bulk-len': gateway.limits.commandBytes,
    save: '',
    timeout: 0,
  };
  return new Map(Object.entries(settings).map(([name, value]) => [name, String(value)]));
}

async function get(args: Arguments, client: ClientState): Promise<Reply> {
  const patterns = args.slice(2);
  if (patterns.length > MAX_PATTERNS) {
    return errorReply(`ERR omnikv allows at most ${MAX_PATTERNS} patterns in CONFIG GET`);
  }
  const lowered = patterns.map((pattern) => pattern.toLowerCase());
  const globs = lowered.map((pattern) => new Glob(pattern));
  const meter = new MatchMeter();
  const isWanted = (name: string): boolean => globs.some((glob) => meter.matches(glob, name));
  const fixed = await fixedSettings(client, isWanted('maxmemory'));
  const isLeaderSilent = isWanted('maxmemory') && !fixed.has('maxmemory');
  for (const setting of Object.values(STORED_SETTINGS)) {
    const { name } = setting;
    // Without a leader, a pattern still lists the other settings.
    if (lowered.includes(name)) fixed.set(name, await getStored(setting, client));
    else if (isWanted(name) && !isLeaderSilent) {
      await getStored(setting, client).then((value) => fixed.set(name, value), ignoreOutage);
    }
  }
  const items = [...fixed, ...Object.entries(client.gateway.settings.all())].flatMap(
    ([name, value]) => {
      // Redis repeats the client's spelling of a name that is not a pattern.
      const spelled = patterns[lowered.indexOf(name)] ?? name;
      return isWanted(name) ? [spelled, value] : [];
    },
  );
  return { kind: 'map', items };
}

function ignoreOutage(error: unknown): void {
  if (!(error instanceof OmnikvError)) throw error;
}

const NOT_FOR_USERS = errorReply(
  'NOPERM this user may not change what all clients of a gateway share',
);

/** Checks all values before it sets the first. */
async function set(args: Arguments, client: ClientState): Promise<Reply> {
  if (args.length % 2 !== 0) return errorReply(`ERR ${wrongArity('config|set')}`);
  const { settings } = client.gateway;
  const wanted = new Map<string, string>();
  for (let at = 2; at < args.length; at += 2) {
    const name = args[at]!.toLowerCase();
    if (client.user !== 0 && findStoredSetting(name)?.right !== 'user') return NOT_FOR_USERS;
    if (wanted.has(name)) return failure(name, 'duplicate parameter');
    wanted.set(name, args[at + 1]!);
  }
  const fixed = await fixedSettings(client, wanted.has('maxmemory'));
  for (const [name, value] of wanted) {
    const current = fixed.get(name);
    const stored = findStoredSetting(name);
    if (stored !== undefined || settings.has(name)) {
      const problem = stored === undefined ? settings.check(name, value) : stored.check(value);
      if (problem !== undefined) return failure(name, problem);
    } else if (name === 'maxmemory' && withoutUnit(value.toLowerCase()) !== current) {
      return failure(name, "this is the cluster's quota; set it as in: omnikv quota 1GiB");
    } else if (current === undefined) {
      return errorReply(
        `ERR Unknown option or number of arguments for CONFIG SET - '${asCString(name)}'`,
      );
    } else if (withoutUnit(value.toLowerCase()) !== current) {
      return failure(name, `omnikv supports only the value '${current}'`);
    }
  }
  for (const [name, value] of wanted) {
    const stored = findStoredSetting(name);
    if (stored !== undefined) await setStored(stored, value, client);
  }
  for (const [name, value] of wanted) if (settings.has(name)) settings.set(name, value);
  return OK;
}

async function resetTotals(_args: Arguments, client: ClientState): Promise<Reply> {
  if (client.user !== 0) return NOT_FOR_USERS;
  await resetCounters(client);
  return OK;
}

function failure(name: string, reason: string): Reply {
  return errorReply(
    `ERR CONFIG SET failed (possibly related to argument '${asCString(name)}') - ${reason}`,
  );
}

export const CONFIG_COMMAND: GatewayCommand = withSubcommands('config', {
  get: { arity: -3, usage: '<pattern> ...', hints: ['@admin'], run: get },
  set: { arity: -4, usage: '<name> <value> ...', hints: ['@admin'], run: set },
  resetstat: { arity: 2, hints: ['@admin'], run: resetTotals },
});
