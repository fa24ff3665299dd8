/** Finds out what supervises `omnikv run`, from the traces that each leaves in the process. */

import { existsSync } from 'node:fs';
import { hostname } from 'node:os';

import type { Supervision } from '../../base/supervision.js';
import { readServiceUnit } from './linux/service-unit.js';

export function detectSupervision(hasMembers: boolean, pid?: number): Supervision {
  const { KUBERNETES_SERVICE_HOST, NOTIFY_SOCKET, INVOCATION_ID } = process.env;
  const node = { hasMembers, pid };
  // A shell in a terminal can inherit INVOCATION_ID from the terminal's own unit.
  if (NOTIFY_SOCKET !== undefined || (INVOCATION_ID !== undefined && process.ppid === 1)) {
    const unit = process.ppid === 1 ? readServiceUnit() : undefined;
    return { ...node, supervisor: 'systemd', name: unit ?? 'omnikv' };
  }
  const name = hostname().split('.')[0]!;
  if (KUBERNETES_SERVICE_HOST !== undefined) {
    // The chart sets this variable from the pod's metadata.
    const namespace = /^[a-z0-9-]+$/.exec(process.env.NAMESPACE ?? '')?.[0];
    return { ...node, supervisor: 'kubernetes', name, namespace };
  }
  const isContainer = process.pid === 1 || (process.ppid === 1 && existsSync('/.dockerenv'));
  return { ...node, supervisor: isContainer ? 'container' : 'other', name };
}
