/**
 * omnikv completion: prints a shell's completion script.
 *
 * The scripts contain no word lists: they call `omnikv complete` (src/cli/complete.ts).
 */

import { readFileSync } from 'node:fs';
import { string } from '@oclif/core/args';
import { BaseCommand } from '../cli/base/base-command.ts';
import { packagePath } from '../core/base/package-path.ts';

const INSTALL = {
  bash: "echo 'source <(omnikv completion bash)' >> ~/.bashrc",
  zsh: "echo 'source <(omnikv completion zsh)' >> ~/.zshrc",
  fish: 'omnikv completion fish > ~/.config/fish/completions/omnikv.fish',
} as const;

export default class Completion extends BaseCommand {
  static override readonly effect = 'reads';
  static override summary = 'Print the script that lets the tab key complete omnikv.';
  static override description = [
    'It completes commands, flags, and the nodes, links and keys of the current cluster. To enable it ' +
      'in new shells, run one of these commands:',
    ...Object.values(INSTALL),
  ].join('\n');
  static override examples = [
    '<%= config.bin %> completion bash',
    '<%= config.bin %> completion zsh',
    '<%= config.bin %> completion fish',
  ];
  static override args = {
    shell: string({
      description: 'which shell: bash, zsh or fish',
      options: Object.keys(INSTALL),
      required: true,
      ignoreStdin: true,
    }),
  };

  async run(): Promise<void> {
    const { args } = await this.parse(Completion);
    const shell = args.shell as keyof typeof INSTALL;
    const script = readFileSync(packagePath(`templates/completion.${shell}`));
    this.output.bytes(script);
    this.output.success({ shell, install: INSTALL[shell], script: script.toString() });
  }
}
