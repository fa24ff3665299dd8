/** `data/nodeN/rescuer` holds the id of the survivor to whose `omnikv rescue` a node has agreed. */

import type { FileSystem } from '../../../core/base/platform/ports/index.ts';

export function encodeRescuerFile(pid: number): Uint8Array {
  return new TextEncoder().encode(`${pid}\n`);
}

/** An agreement ends when its survivor leaves the members, which only a quorum can decide. */
export function readRescuerFile(
  fileSystem: FileSystem,
  path: string,
  members: readonly number[],
): number | undefined {
  if (fileSystem.status(path) === undefined) return undefined;
  const pid = Number(new TextDecoder().decode(fileSystem.readFile(path)));
  return members.includes(pid) ? pid : undefined;
}
