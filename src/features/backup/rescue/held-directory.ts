import { machine } from '../../../core/base/platform/machine.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';

/** Whether a living process has locked the directory with `machine.guard`, in any container. */
export async function isDirectoryHeld(path: string): Promise<boolean> {
  const status = nodeFileSystem.status(path);
  if (status === undefined) return false;
  return (await machine.readHeldDirectories([path])).isHeld(status.identity);
}
