/**
 * Closes file descriptors that the process inherited unintentionally.
 *
 * Node sets close-on-exec on its own descriptors, but only on the lowest-numbered inherited ones. A
 * descriptor from a script (`exec 200>lock; flock 200; omnikv start`) therefore leaks through, and
 * a node would hold that lock or keep that pipe open for its whole lifetime.
 */

import { closeSync, readdirSync, readFileSync } from 'node:fs';

/** The flag's value in /proc/self/fdinfo, which prints flags in octal. */
const O_CLOEXEC = 0o2000000;
const LAST_STANDARD_STREAM = 2;

/** Call this before the program opens any file itself. */
export function closeInheritedFiles(): void {
  for (const descriptor of inheritedFiles()) closeSync(descriptor);
}

function inheritedFiles(): readonly number[] {
  try {
    return readdirSync('/proc/self/fd')
      .map(Number)
      .filter((descriptor) => descriptor > LAST_STANDARD_STREAM && isInherited(descriptor));
  } catch {
    // Without /proc, inherited descriptors cannot be distinguished from Node's own.
    return [];
  }
}

function isInherited(descriptor: number): boolean {
  let info: string;
  try {
    info = readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8');
  } catch {
    // This was the descriptor used to list the directory, which is closed by now.
    return false;
  }
  const flags = /^flags:\s*([0-7]+)$/m.exec(info)?.[1];
  return flags !== undefined && (Number.parseInt(flags, 8) & O_CLOEXEC) === 0;
}
