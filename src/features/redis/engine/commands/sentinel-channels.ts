/**
 * The channels of a Redis Sentinel. Its clients follow what they hear there, even to another server, so
 * only a gateway itself may publish on them, and every user may listen (G41).
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Meter } from '../model/command.ts';
import { Glob } from '../model/glob.ts';

/** Each of these is reserved with `+` and with `-` before it. */
const SIGNED_EVENTS = `
  cmd-link-reconnection pubsub-link-reconnection
  config-update-from convert-to-slave dup-sentinel elected-leader failover-abort-no-good-slave
  failover-abort-not-elected failover-abort-slave-timeout failover-detected failover-end
  failover-end-for-timeout failover-state-reconf-slaves failover-state-select-slave
  failover-state-send-slaveof-noone failover-state-wait-promotion fix-slave-config monitor new-epoch
  odown promoted-slave reboot replica-reconf-done reset-master role-change script-child script-error
  script-timeout sdown selected-slave sentinel sentinel-address-switch sentinel-address-update
  sentinel-invalid-addr set slave slave-reconf-done slave-reconf-inprog slave-reconf-sent
  slave-reconf-sent-be slave-reconf-sent-timeout switch-master tilt try-failover vote-for-leader`;
/** Sentinel never uses these names without a sign, but node-redis and Lettuce listen for them. */
const UNSIGNED_EVENTS = 'failover-end failover-end-for-timeout fix-slave-config switch-master';

const CHANNELS: ReadonlySet<ByteString> = new Set([
  ...SIGNED_EVENTS.match(/\S+/g)!.flatMap((event) => [`+${event}`, `-${event}`]),
  ...UNSIGNED_EVENTS.split(' '),
]);
/** The bound keeps the matches cheap. */
const MAX_PATTERN_BYTES = 40;

export function isSentinelChannel(channel: ByteString): boolean {
  return CHANNELS.has(channel);
}

/** Whether the pattern matches one of Sentinel's channels. It may match other channels as well. */
export function isSentinelPattern(pattern: ByteString, meter?: Meter): boolean {
  if (pattern.length > MAX_PATTERN_BYTES) return false;
  const glob = new Glob(pattern);
  for (const channel of CHANNELS) if (glob.matches(channel, meter)) return true;
  return false;
}
