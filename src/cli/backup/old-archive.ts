/** `--force` keeps `config/backup.toml`, but a new cluster cannot write to the old one's archive. */

import { advice, omnikv } from '../../core/base/advice/index.js';
import type { Output } from '../terminal/output.js';

export function warnOfOldArchive(output: Output, location: string | undefined): void {
  if (location === undefined) return;
  output.warn(`the new cluster has no backup while ${location} holds the old cluster's archive`);
  output.note(advice`to give it an archive of its own: ${omnikv`init --backup PLACE`}`);
}
