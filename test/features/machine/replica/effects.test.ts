import { expect, it } from 'vitest';

import * as scenarios from './effect-scenarios.ts';

it.each([
  ['a release and its rollback change no acknowledged effect (F16)', 'releaseRewritesNoHistory'],
  ['followers and replays run no command (F16)', 'onlyTheLeaderRunsApply'],
  ['the next leader replaces a record that an election has cut (F16)', 'cutRecordCountsForNothing'],
  ['a leader whose save would drop data passes its command on (F17)', 'olderSaveHandsOver'],
  [
    'a cluster whose save would drop data rejects commands until the revision is raised (F17)',
    'completeRollbackRejectsUntilRevisionIsRaised',
  ],
  [
    "a finished upgrade gives all nodes the leader's state, and no old command runs again (F18)",
    'upgradeEndsDifferencesAndOldCommands',
  ],
  ['the feed fails instead of skipping a command (F19)', 'feedSkipsNoCommand'],
  ["a query's state has no command after its index", 'queryIndexMatchesItsState'],
] as const)('%s', (_, name) => expect(scenarios[name]).not.toThrow());
