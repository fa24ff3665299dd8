/** Reads the clocks of this host that outlive a process (V12). */

import { uptime } from 'node:os';

import { machine } from './machine.ts';
import type { HostTime } from './ports/index.ts';

/** Linux names each boot by a UUID. The adapters use a fixed word if they know no boot id. */
const BOOT_ID = /^[0-9a-f-]{36}$/;

/** Returns the reader. The uptime is monotonic, and includes the time in which the host slept. */
export function hostTimeReader(): () => HostTime {
  const named = machine.processes.current().bootId;
  const bootId = BOOT_ID.test(named) ? named : undefined;
  return () => ({
    wallMs: Math.max(0, Math.floor(Date.now())),
    bootId,
    uptimeMs: bootId === undefined ? 0 : Math.floor(uptime() * 1_000),
  });
}
