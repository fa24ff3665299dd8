/** The part that the backup has in `init`. */

import type { InitContext, InitSteps } from '../../../cli/extension/command-feature.ts';
import type { JsonObject } from '../../../cli/terminal/output.ts';
import { advice, again, omnikv } from '../../../core/base/advice/index.ts';
import { findCluster } from '../../../core/cluster/index.ts';
import { configuredLocation, findArchiver } from '../cluster/archiver-record.ts';
import { backupOfFlags, type BackupFlags } from './backup-flags.ts';
import { warnOfOldArchive } from './old-archive.ts';

export function initSteps(flags: BackupFlags, { output }: InitContext): InitSteps {
  let addBackup = (): JsonObject => ({});
  const steps: InitSteps = {
    async prepare(place) {
      const config = await backupOfFlags(flags);
      if (config === undefined) return;
      const { prepareBackup } = await import('./backup-settings.ts');
      const change = await prepareBackup(output, place, config);
      addBackup = () => {
        change.apply();
        output.line(`the backup goes to ${config.location}`);
        return { backup: { location: config.location } };
      };
    },
    async complete(place, { movedTo }) {
      const oldLocation = await configuredLocation(place);
      const json = addBackup();
      if (movedTo !== undefined && oldLocation === (await configuredLocation(place)))
        warnOfOldArchive(output, oldLocation);
      return json;
    },
  };
  if (flags.backup === undefined) return steps;
  return {
    ...steps,
    extension: {
      remedy: advice`to add only the backup, and keep the data: ${again({ nodes: false, listen: false, advertise: false })}`,
      async complete({ features }, { directory }) {
        // This throws in a guest directory, where no command would start the archiver.
        const isRunning = await findArchiver(findCluster({ features, directory }));
        return {
          json: addBackup(),
          next: isRunning ? omnikv`restart backup` : omnikv`start backup`,
        };
      },
    },
  };
}
