import { workingDirectory } from '../../core/io/platform/surroundings.js';
import { dockerWarning } from '../../core/management/cluster/index.js';
import type { Output } from '../terminal/output.js';

/** A command calls this when it has put a cluster into `directory`. */
export function warnIfDockerWouldCopy(output: Output, directory: string): void {
  const warning = dockerWarning({ directory }, workingDirectory());
  if (warning !== undefined) output.warn(warning);
}
