import { boolean } from '@oclif/core/flags';
import { again, omnikv } from '../../core/base/advice/index.ts';
import { timeoutFlag } from '../../cli/base/flags.ts';
import { StoreCommand, type StoreFlags } from '../../cli/operations/store-command.ts';
import { ask, canAsk } from '../../cli/terminal/ask.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import {
  checkFinish,
  finishUpgrade,
  firstReleaseOf,
  type FinishPlan,
} from '../../core/admin/index.ts';

export default class UpgradeFinish extends StoreCommand {
  static override summary = 'Raise the feature level, which rules out a rollback.';
  static override description =
    'The features that need the new level work from then on, and a release without that level ' +
    'can no longer read the data. The command needs an admin. It fails while a node or the ' +
    'archiver runs such a release, or a node does not answer. Older gateways and clients ' +
    'keep working.';
  static override examples = [
    '<%= config.bin %> upgrade finish',
    '<%= config.bin %> upgrade finish --yes --json',
  ];
  static override flags = {
    yes: boolean({ description: 'raise the level without asking' }),
    timeout: timeoutFlag(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(UpgradeFinish);
    let plan = await this.#check(flags);
    if (plan.from < plan.to && !flags.yes) {
      await this.#confirm(plan);
      // A node may have been rolled back while the question was open.
      plan = await this.#check(flags);
    }
    const { from, to: level } = plan;
    if (from < level) {
      await this.withClient(flags, (client) => finishUpgrade(client, level));
      this.output.line(`the upgrade is finished: the cluster is at feature level ${level}`);
    } else this.output.note(`the cluster is already at feature level ${level}`);
    this.output.success({ outcome: from < level ? 'raised' : 'alreadyFinished', from, level });
  }

  async #check(flags: StoreFlags): Promise<FinishPlan> {
    const cluster = this.reachCluster(flags);
    return await this.step('asking the nodes', (onStep) =>
      checkFinish(cluster, flags.timeout, onStep),
    );
  }

  async #confirm({ from, to }: FinishPlan): Promise<void> {
    const effect = `raises the feature level from ${from} to ${to}, which rules out a rollback to a release before ${firstReleaseOf(to)}`;
    if (!canAsk(this.output)) {
      const message = `there is no terminal to ask on, and this ${effect}`;
      throw new OmnikvError('OMNIKV_USAGE', message, {
        suggestions: [again({ yes: true })],
      });
    }
    if (await ask(`This ${effect}.\nFinish the upgrade? [y/N] `)) return;
    throw new OmnikvError('OMNIKV_INTERRUPTED', 'the answer was not yes, so the level stays', {
      suggestions: [omnikv`upgrade`],
    });
  }
}
