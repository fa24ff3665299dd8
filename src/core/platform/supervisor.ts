/** Finds out what supervises `omnikv run`, from the traces that each leaves in the process. */

import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';

import type { Supervision } from '../supervision.js';

export function detectSupervision(hasMembers: boolean, pid?: number): Supervision {
  const { KUBERNETES_SERVICE_HOST, NOTIFY_SOCKET, INVOCATION_ID } = process.env;
  const node = { hasMembers, pid };
  // A shell in a terminal can inherit INVOCATION_ID from the terminal's own unit.
  if (NOTIFY_SOCKET !== undefined || (INVOCATION_ID !== undefined && process.ppid === 1)) {
    return { ...node, supervisor: 'systemd', name: unitName() };
  }
  const name = hostname().split('.')[0]!;
  if (KUBERNETES_SERVICE_HOST !== undefined) return { ...node, supervisor: 'kubernetes', name };
  const isContainer = process.pid === 1 || (process.ppid === 1 && existsSync('/.dockerenv'));
  return { ...node, supervisor: isContainer ? 'container' : 'other', name };
}

function unitName(): string {
  const path = '/proc/self/cgroup';
  const groups = process.ppid === 1 && existsSync(path) ? readFileSync(path, 'utf8') : '';
  return /\/([\w@.-]+)\.service$/m.exec(groups)?.[1] ?? 'omnikv';
}
