/** omnikv replaced: lets any admin finish what an interrupted `undo` or `import --replace` has left. */

import { boolean } from '@oclif/core/flags';
import { omnikv } from '../core/base/advice/index.ts';
import { writingKey } from '../features/backup/cli/directory-access.ts';
import { applyBucketFlags } from '../features/backup/cli/bucket-flags.ts';
import { longTimeoutFlag } from '../cli/base/flags.ts';
import { saveFlags } from '../features/transfer/cli/import-flags.ts';
import { keyFileFlag, keyOf } from '../features/backup/cli/key-file-flag.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { noteTakingBack, saveOptionsOf } from '../features/transfer/cli/save-replaced.ts';
import { StoreCommand } from '../cli/operations/store-command.ts';
import { describeScope } from '../features/transfer/cli/render-replacement.ts';
import { OmnikvError } from '../core/base/errors.ts';
import {
  ReplacementClient,
  saveAndDrop,
  type Replacement,
} from '../features/transfer/import/index.ts';

export default class Replaced extends StoreCommand {
  static override summary = 'Save or discard the keys that an undo or an import replaced.';
  static override description =
    'omnikv undo and import --replace save the keys that they replace. If one is interrupted before that, the ' +
    'cluster holds the keys in memory until an admin saves or discards them. Without a flag, this ' +
    'command says whether there are any. --discard also cancels a replacement that is still staging.';
  static override examples = [
    '<%= config.bin %> replaced',
    '<%= config.bin %> replaced --discard --yes',
  ];
  static override flags = {
    ...saveFlags(),
    ...keyFileFlag(),
    discard: boolean({ description: 'drop the keys without saving them' }),
    yes: boolean({ description: 'confirm --discard' }),
    timeout: longTimeoutFlag(),
  };

  protected override isLong = true;

  async run(): Promise<void> {
    const { flags } = await this.parse(Replaced);
    if (flags.discard && flags.save !== undefined)
      throw usageError('replaced', '--save and --discard exclude each other');
    if (flags.discard && !flags.yes)
      throw usageError('replaced', '--discard loses the replaced keys for good; say --yes');
    applyBucketFlags(flags, flags.save);
    const given = await keyOf(flags);
    const client = await this.openClient(flags);
    const { output, interruption } = this;
    try {
      const replacements = new ReplacementClient(client, flags.timeout);
      const current = await replacements.current();
      if (flags.save !== undefined) {
        if (current?.phase !== 'exchanged') throw nothingToSave(current);
        const cluster = this.reachCluster(flags);
        const key = await writingKey(given, flags, cluster.layout, flags.save);
        const context = { flags, key, cluster, output, interruption };
        const saved = await saveAndDrop(replacements, current.id, saveOptionsOf(context));
        noteTakingBack(context, saved.file, 'replacement');
        output.success({ ...saved });
      } else if (flags.discard && current !== undefined) {
        const remaining = await replacements.end(current.id, current.phase);
        if (remaining?.id === current.id)
          throw new OmnikvError(
            'OMNIKV_CLUSTER_BUSY',
            `nothing was discarded: ${describe(remaining)}`,
          );
        output.line(`discarded the ${current.phase === 'staging' ? 'staged' : 'replaced'} keys`);
        output.success({ phase: current.phase, discarded: true });
      } else {
        output.line(describe(current));
        output.success({ phase: current?.phase ?? null });
      }
    } catch (error) {
      throw interruption.error('replaced was interrupted', [omnikv`replaced`]) ?? error;
    } finally {
      interruption.end();
      client.close();
    }
  }
}

function describe(current: Replacement | undefined): string {
  if (current === undefined) return 'the cluster holds no replaced keys';
  const scope = describeScope(current.selection);
  return current.phase === 'staging'
    ? `an undo or import is preparing to replace ${scope}, and has changed nothing yet`
    : `an undo or import has replaced ${scope}, and the cluster still holds the previous ones`;
}

function nothingToSave(current: Replacement | undefined): OmnikvError {
  return new OmnikvError('OMNIKV_KEY_NOT_FOUND', `nothing was saved: ${describe(current)}`, {
    suggestions: [
      'An undo or import that has finished has saved them itself, by default as replaced-*.omnikv.',
    ],
  });
}
