/** Checks that a program that a benchmark needs is installed. */

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/** Returns how to install the program, or undefined if it is on the PATH. */
export function missingFor(peer: {
  readonly program: string;
  readonly debianPackage: string;
}): string | undefined {
  const directories = (process.env.PATH ?? '').split(delimiter);
  if (!directories.some((directory) => existsSync(join(directory, peer.program)))) {
    return `${peer.program} is not installed: apt-get install ${peer.debianPackage}`;
  }
  return undefined;
}
