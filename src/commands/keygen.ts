import { string } from '@oclif/core/args';
import { BaseCommand } from '../cli/base/base-command.ts';
import { guardNewFile } from '../cli/base/publish-guard.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { printable } from '../core/base/text.ts';
import { isStandardOutput } from '../core/files/index.ts';
import { createKeyFile, isBucketUrl } from '../features/backup/object-store/index.ts';

export default class Keygen extends BaseCommand {
  static override summary = 'Create a key that encrypts backups and archives.';
  static override description =
    'The file holds an age identity for --key-file. Only its owner can read it, and it never replaces ' +
    'another file. Keep a copy away from the cluster and its backups: nothing can be restored without it.';
  static override examples = [
    '<%= config.bin %> keygen backup.key',
    '<%= config.bin %> keygen - | grep public',
  ];
  static override args = {
    file: string({
      description: 'the file to write; - is standard output',
      required: true,
      ignoreStdin: true,
    }),
  };

  async run(): Promise<void> {
    const { file } = (await this.parse(Keygen)).args;
    if (file === '' || isBucketUrl(file)) throw usageError('keygen', 'FILE must be a local file');
    const isPiped = isStandardOutput(file);
    if (isPiped && this.output.isJson) {
      throw usageError('keygen', 'the key and --json cannot both use standard output');
    }
    if (!isPiped) await guardNewFile(this.output, file);
    const publicKey = await createKeyFile(file);
    if (!isPiped) this.output.line(`a new key in ${printable(file)}`);
    this.output.note('keep a copy elsewhere: nothing that it encrypts can be restored without it');
    this.output.success({ file, publicKey });
  }
}
