/** The part that Redis has in `init`. */

import { join } from 'node:path';

import type { InitContext, InitSteps } from '../../../cli/extension/command-feature.ts';
import { advice, omnikv, startNodes } from '../../../core/base/advice/index.ts';
import { workingDirectory } from '../../../core/base/platform/surroundings.ts';
import { WITH_GATEWAY } from '../cluster/feature.ts';
import { redisFilesNote } from '../cluster/redis-files.ts';

export function initSteps(addsGateway: boolean, { output, named }: InitContext): InitSteps {
  const note: InitSteps['note'] = ({ directory }) =>
    redisFilesNote(directory, join(named, 'data'), named, workingDirectory());
  if (!addsGateway) return { note };
  return {
    note,
    additions: [WITH_GATEWAY],
    extension: {
      remedy: advice`to add only the gateway, and keep the data: ${omnikv`init --redis`}`,
      complete(_place, { directory, isAdded, pids }) {
        const outcome = isAdded ? 'now has' : 'already has';
        output.line(`the cluster in ${directory} ${outcome} a Redis gateway`);
        return Promise.resolve({ next: pids.length > 0 ? startNodes() : omnikv`start redis` });
      },
    },
  };
}
