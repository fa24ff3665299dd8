/**
 * Closes file descriptors that the process inherited unintentionally.
 *
 * Node sets close-on-exec on its own descriptors, but only on the lowest-numbered inherited ones. A
 * descriptor from a script (`exec 200>lock; flock 200; omnikv start`) therefore leaks through, and
 * a node would hold that lock or keep that pipe open for its whole lifetime.
 *
 * The parent names these descriptors, because the child cannot tell them from the files that V8
 * opens without close-on-exec, as under `--perf-basic-prof`. If one of those were closed, V8 would
 * write to whichever file got its number next.
 */

import { closeSync, readdirSync, readFileSync } from 'node:fs';

/** The flag's value in /proc/self/fdinfo, which prints flags in octal. */
const O_CLOEXEC = 0o2000000;
const LAST_STANDARD_STREAM = 2;

/** Closes the descriptors that the parent has named in `OMNIKV_INHERITED_FILES`. */
export function closeInheritedFiles(): void {
  const named = process.env.OMNIKV_INHERITED_FILES?.split(',').map(Number) ?? [];
  for (const descriptor of inheritableFiles()) {
    if (named.includes(descriptor)) closeSync(descriptor);
  }
}

/** The descriptors that a child of this process inherits, besides the standard streams. */
export function inheritableFiles(): readonly number[] {
  try {
    return readdirSync('/proc/self/fd')
      .map(Number)
      .filter((descriptor) => descriptor > LAST_STANDARD_STREAM && isInheritable(descriptor));
  } catch {
    // Without /proc, inherited descriptors cannot be distinguished from Node's own.
    return [];
  }
}

function isInheritable(descriptor: number): boolean {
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
