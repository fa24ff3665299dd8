/** Finds out what supervises `omnikv run`, from the traces that each leaves in the process. */

import { existsSync, readFileSync } from 'node:fs';
import { hostname, userInfo } from 'node:os';
import { join } from 'node:path';

import type { SupervisedAudience, Supervision } from '../advice/index.ts';
import { readContainerId, readServiceUnit } from './linux/process-facts.ts';

/** An admin's copy of the unit overrides the one from the Debian package. */
const UNIT_FILES = ['etc/systemd/system/omnikv.service', 'usr/lib/systemd/system/omnikv.service'];
/** docs/operate/deploy.md puts the token of `--members` here. */
const TOKEN_FILE = 'etc/omnikv/token';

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
  if (!isContainer) return { ...node, supervisor: 'other', name };
  return { ...node, supervisor: 'container', name, containerId: readContainerId() };
}

/** The reader of a node's output. Under systemd, that is an admin in another account. */
export function nodeAudience(supervision: Supervision, directory: string): SupervisedAudience {
  const { USER: user } = process.env;
  if (supervision.supervisor !== 'systemd' || user === undefined) return supervision;
  const home = isLoginDirectory(directory) ? directory : undefined;
  return { ...supervision, user, home, cluster: ['--dir', directory] };
}

/** Whether this process runs in `directory`, as `sudo -i` would run the next command of its user. */
function isLoginDirectory(directory: string): boolean {
  try {
    const { homedir, shell } = userInfo();
    const canLogIn = !/nologin$|false$/.test(shell ?? '');
    return canLogIn && homedir === directory && process.cwd() === directory;
  } catch {
    // The user has no account, or the working directory is gone.
    return false;
  }
}

/** The reader of a command that creates a node in the directory of the installed unit. */
export function installedUnitAudience(
  directory: string,
  root = '/',
): SupervisedAudience | undefined {
  const file = UNIT_FILES.map((path) => join(root, path)).find(existsSync);
  if (file === undefined) return undefined;
  try {
    const unit = readFileSync(file, 'utf8');
    if (!unit.split('\n').includes(`WorkingDirectory=${directory}`)) return undefined;
    // Only root can read the unit's flags, so the token's file stands for `--members`.
    const hasMembers = existsSync(join(root, TOKEN_FILE));
    return commandAudience({ supervisor: 'systemd', name: 'omnikv', hasMembers }, directory);
  } catch {
    return undefined;
  }
}

/** The reader of a node's last words. */
export function exitAudience(supervision: Supervision, directory: string): SupervisedAudience {
  return { ...nodeAudience(supervision, directory), hasExited: true };
}

/**
 * The reader of a command's output, who types the next command as the last one: with sudo, unless
 * sudo has only opened a shell.
 */
export function commandAudience(supervision: Supervision, directory: string): SupervisedAudience {
  const isUnderSudo = process.env.SUDO_COMMAND?.includes(' ') === true;
  return isUnderSudo ? nodeAudience(supervision, directory) : supervision;
}
