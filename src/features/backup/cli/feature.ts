/** What the backup adds to the core's commands: `--backup`, `--ignore-successor`, and the word `backup` in NODES. */

import { withFlags, type CommandFeature } from '../../../cli/extension/command-feature.ts';
import { backupFlags, ignoreSuccessorFlag } from './backup-flags.ts';

const archiver = () => import('./archiver.ts');

export const backupCommandFeature: CommandFeature = {
  init: withFlags(backupFlags(), async (flags, context) =>
    (await import('./init-steps.ts')).initSteps(flags, context),
  ),
  beforeStart: async (place) => (await import('../rescue/rescue-hold.ts')).completeRescue(place),
  start: withFlags(
    { ...backupFlags(), 'ignore-successor': ignoreSuccessorFlag() },
    async (flags, context) => (await import('./start-steps.ts')).startSteps(flags, context),
  ),
  companion: {
    word: 'backup',
    title: 'the archiver',
    settingsFile: (layout) => layout.backupConfigFile,
    mayNameHost: true,
    async stop({ output, findDirectory, timeoutMs }, given, stopsAllNodes) {
      const choice = stopsAllNodes && given === 'no' ? 'implied' : given;
      return await (
        await archiver()
      ).stopChosenArchiver(output, findDirectory(), choice, timeoutMs);
    },
    async restart({ output, findDirectory, timeoutMs }, { choice, hasLeader }) {
      if (choice === 'no') return { render: () => ({}) };
      const start = { isRestart: true, isNamed: choice === 'named', hasLeader, timeoutMs };
      return await (await archiver()).ensureArchiver(output, findDirectory(), start);
    },
    recover: async ({ output, timeoutMs }, cluster, hasLeader) =>
      (await archiver()).ensureArchiver(output, cluster, { hasLeader, timeoutMs }),
  },
};
