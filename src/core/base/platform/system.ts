/**
 * Detects the operating system, from which `machine.ts` selects the adapters. No other file in src/
 * may check the platform.
 *
 * OMNIKV_PLATFORM=portable selects the portable adapters on Linux too. Nodes inherit the variable
 * from the command that starts them.
 */

import { OmnikvError } from '../errors.ts';
import { MAX_PORTABLE_SOCKET_PATH_BYTES, MAX_SOCKET_PATH_BYTES } from '../limits.ts';

const FORCED = 'portable';

export type SystemKind = 'linux' | 'portable' | 'unsupported';

/** `platform` is a value of `process.platform`. */
export function systemKind(platform: string = process.platform): SystemKind {
  if (platform === 'win32') return 'unsupported';
  return platform === 'linux' && process.env.OMNIKV_PLATFORM !== FORCED ? 'linux' : 'portable';
}

/** The longest Unix socket path. A longer one is silently truncated or rejected (N2). */
export function maxSocketPathBytes(): number {
  return systemKind() === 'linux' ? MAX_SOCKET_PATH_BYTES : MAX_PORTABLE_SOCKET_PATH_BYTES;
}

/**
 * Throws `OMNIKV_UNSUPPORTED_PLATFORM` on Windows, and `OMNIKV_USAGE` if OMNIKV_PLATFORM has an
 * unknown value.
 */
export function requireSystem(platform?: string): void {
  if (systemKind(platform) === 'unsupported') throw unsupportedSystem();
  const forced = process.env.OMNIKV_PLATFORM;
  if (forced === undefined || forced === '' || forced === FORCED) return;
  throw new OmnikvError('OMNIKV_USAGE', `OMNIKV_PLATFORM is "${forced}"; allowed: ${FORCED}`, {
    suggestions: ['unset OMNIKV_PLATFORM'],
  });
}

export function unsupportedSystem(): OmnikvError {
  const message = 'clusters and PersistentStorage do not run on Windows';
  return new OmnikvError('OMNIKV_UNSUPPORTED_PLATFORM', message, {
    suggestions: ['Use WSL 2, or the library with MemoryStorage or a storage of your own.'],
  });
}

/**
 * Lists the programs that can open a URL in a browser, best first. Empty if there is no display,
 * except on macOS and in WSL.
 */
export function browserOpeners(
  environment: Readonly<Record<string, string | undefined>> = process.env,
  platform: string = process.platform,
): readonly string[] {
  if (platform === 'darwin') return ['open'];
  const isInWindows = environment.WSL_DISTRO_NAME !== undefined;
  const hasDisplay = Boolean(environment.DISPLAY) || Boolean(environment.WAYLAND_DISPLAY);
  return [...(isInWindows ? ['wslview'] : []), ...(hasDisplay ? ['xdg-open'] : [])];
}
