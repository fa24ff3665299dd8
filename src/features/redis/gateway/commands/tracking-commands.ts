/** The subcommands of CLIENT for client-side caching. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { ArgumentCursor } from '../../engine/model/argument-cursor.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { asCString, CommandError } from '../../engine/model/errors.ts';
import { OK, type Reply } from '../../engine/model/reply.ts';
import { MAX_REDIS_NAME_BYTES, MAX_REDIS_TRACKED_PREFIXES } from '../../../../core/base/limits.ts';
import { checkCaching, mayRedirect, Tracker, type TrackingMode } from '../tracking/tracker.ts';
import type { ClientState } from './client-state.ts';

interface TrackingRequest {
  readonly isOn: boolean;
  readonly options: ReadonlySet<string>;
  readonly prefixes: readonly ByteString[];
  readonly redirectId: number | undefined;
}

const OPTIONS = ['redirect', 'prefix', 'bcast', 'optin', 'optout', 'noloop'] as const;
const BEFORE_DISABLING =
  'before disabling tracking for this client, and then re-enabling it with a different mode.';
const NO_RECEIVER =
  'The client ID you want redirect to does not exist on this gateway. Both connections must use ' +
  'the same gateway, user and password';

function parse(all: Arguments): TrackingRequest {
  const args = new ArgumentCursor(all.slice(1));
  const isOn = args.oneOf(['on', 'off']) === 'on';
  const options = new Set<string>();
  const prefixes: ByteString[] = [];
  let redirectId: number | undefined;
  while (args.hasNext()) {
    const option = args.oneOf(OPTIONS);
    options.add(option);
    if (option === 'prefix') prefixes.push(args.next());
    else if (option === 'redirect') {
      if (redirectId !== undefined) fail('A client can only redirect to a single other client');
      redirectId = args.integer();
    }
  }
  return { isOn, options, prefixes, redirectId };
}

function modeOf({ options }: TrackingRequest, old: TrackingMode | undefined): TrackingMode {
  const modes = (['bcast', 'optin', 'optout'] as const).filter((mode) => options.has(mode));
  const [mode = 'all'] = modes;
  if (mode !== 'bcast' && options.has('prefix'))
    fail('PREFIX option requires BCAST mode to be enabled');
  if (old !== undefined && (old === 'bcast') !== (mode === 'bcast')) {
    fail(`You can't switch BCAST mode on/off ${BEFORE_DISABLING}`);
  }
  if (modes.length > 1) {
    fail(
      mode === 'bcast'
        ? 'OPTIN and OPTOUT are not compatible with BCAST'
        : "You can't specify both OPTIN mode and OPTOUT mode",
    );
  }
  if (old !== undefined && old !== mode && old !== 'all' && mode !== 'all') {
    fail(`You can't switch OPTIN/OPTOUT mode ${BEFORE_DISABLING}`);
  }
  return mode;
}

/** Returns the prefixes that the connection does not have yet. */
function newPrefixesOf({ prefixes }: TrackingRequest, old: readonly ByteString[]): ByteString[] {
  if (old.length + prefixes.length > MAX_REDIS_TRACKED_PREFIXES) {
    fail(`omnikv allows at most ${MAX_REDIS_TRACKED_PREFIXES} prefixes for one connection`);
  }
  for (const [at, prefix] of prefixes.entries()) {
    if (prefix.length > MAX_REDIS_NAME_BYTES)
      fail(`a prefix has at most ${MAX_REDIS_NAME_BYTES} bytes`);
    checkOverlap(prefix, old, 'an existing');
    checkOverlap(prefix, prefixes.slice(at + 1), 'another provided');
  }
  return prefixes.length > 0 || old.includes('') ? [...prefixes] : [''];
}

function checkOverlap(prefix: ByteString, others: readonly ByteString[], which: string): void {
  const other = others.find((each) => each.startsWith(prefix) || prefix.startsWith(each));
  if (other === undefined) return;
  fail(
    `Prefix '${asCString(prefix)}' overlaps with ${which} prefix '${asCString(other)}'. ` +
      'Prefixes for a single client must not overlap.',
  );
}

function receiverOf({ redirectId }: TrackingRequest, client: ClientState): ClientState | undefined {
  if (redirectId === undefined) {
    if (client.protocol === 3) return undefined;
    fail('a connection gets no invalidations in RESP2; use REDIRECT, or RESP3 (HELLO 3)');
  }
  const receiver = client.gateway.clients.values().find(({ id }) => id === redirectId);
  return receiver !== undefined && mayRedirect(client, receiver) ? receiver : fail(NO_RECEIVER);
}

function fail(reason: string): never {
  throw new CommandError(`ERR ${reason}`);
}

export function stopTracking(client: ClientState): void {
  client.tracker?.stop();
  client.tracker = undefined;
}

/** CLIENT TRACKING (ON|OFF) [REDIRECT id] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP] */
export async function setTracking(args: Arguments, client: ClientState): Promise<Reply> {
  const request = parse(args);
  if (!request.isOn) {
    stopTracking(client);
    return OK;
  }
  const redirect = receiverOf(request, client);
  const { tracking, subscriptions, users, cluster } = client.gateway;
  const mode = modeOf(request, client.tracker?.mode);
  const old = [...(client.tracker?.prefixes ?? [])];
  const prefixes = mode === 'bcast' ? newPrefixesOf(request, old) : [];
  if (client.login !== undefined) await users.readPrefixes(client);
  await tracking.start();
  if (client.isClosing) return OK;
  const { scheduler } = cluster.ports;
  const tracker = client.tracker ?? new Tracker({ client, tracking, subscriptions, scheduler });
  tracking.add(tracker, prefixes);
  tracker.mode = mode;
  tracker.redirect = redirect;
  tracker.isNoLoop = request.options.has('noloop');
  tracker.hasChosen = false;
  tracker.hasMissedReads = isInExec(client);
  if (mode === 'bcast') users.noteSubscriber(client.user);
  client.tracker = tracker;
  return OK;
}

function isInExec({ lastCommand }: ClientState): boolean {
  return lastCommand === 'exec';
}

/** CLIENT CACHING (YES|NO). The pipeline has passed a valid choice to the tracker already. */
export function setCaching([, , word = '']: Arguments, { tracker }: ClientState): Reply {
  return checkCaching(tracker?.mode, word) ?? OK;
}

export function redirectOf(_args: Arguments, { tracker }: ClientState): number {
  return tracker === undefined ? -1 : (tracker.redirect?.id ?? 0);
}

export function describeTracking(args: Arguments, client: ClientState): Reply {
  const { tracker } = client;
  const flags = [tracker === undefined ? 'off' : 'on'];
  if (tracker !== undefined && tracker.mode !== 'all') flags.push(tracker.mode);
  if (tracker?.hasChosen === true)
    flags.push(tracker.mode === 'optin' ? 'caching-yes' : 'caching-no');
  if (tracker?.isNoLoop === true) flags.push('noloop');
  if (tracker?.isRedirectBroken === true) flags.push('broken_redirect');
  const fields: Record<string, Reply> = {
    flags: { kind: 'set', items: flags },
    redirect: redirectOf(args, client),
    prefixes: [...(tracker?.prefixes ?? [])].sort(),
  };
  return { kind: 'map', items: Object.entries(fields).flat() };
}
