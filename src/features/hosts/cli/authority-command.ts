/** The base class of the commands with which an admin rotates the certificate authority. */

import { DEFAULT_ROTATION_TIMEOUT_MS } from '../../../core/base/limits.ts';
import type { StepOptions } from '../admin/rotate-authority.ts';
import type { Client } from '../../../core/client/index.ts';
import { byDefault, durationFlag } from '../../../cli/base/flags.ts';
import { StoreCommand, type StoreFlags } from '../../../cli/operations/store-command.ts';

export function rotationTimeoutFlag() {
  const description = 'how long to wait for the nodes and clients';
  return durationFlag({ description, ...byDefault(DEFAULT_ROTATION_TIMEOUT_MS) });
}

export abstract class AuthorityCommand extends StoreCommand {
  protected async take<Result>(
    flags: StoreFlags,
    work: (client: Client, options: StepOptions) => Promise<Result>,
  ): Promise<Result> {
    const client = await this.openClient(flags);
    return await this.step('asking the cluster', (onStep) => {
      return work(client, { timeoutMs: flags.timeout, onStep });
    }).finally(() => client.close());
  }
}
