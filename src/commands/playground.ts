import { constants, copyFileSync, existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { string } from '@oclif/core/args';
import { boolean } from '@oclif/core/flags';
import { BaseCommand } from '../cli/base/base-command.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { openInBrowser } from '../lab/cli/open-in-browser.ts';
import { omnikv } from '../core/base/advice/index.ts';
import { systemError } from '../core/base/system-error.ts';
import { printable } from '../core/base/text.ts';

export default class Playground extends BaseCommand {
  static override summary = 'Watch OmniPaxos in a browser, one message at a time.';
  static override description =
    'Prints the path of a page that runs the real protocol, and opens it. The page is one file, ' +
    'and needs no cluster, server or network.';
  static override examples = [
    '<%= config.bin %> playground',
    '<%= config.bin %> playground omnipaxos.html --no-open',
  ];
  static override args = {
    file: string({ description: 'save a copy under this new name, and use it', ignoreStdin: true }),
  };
  static override flags = { 'no-open': boolean({ description: 'do not open a browser' }) };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Playground);
    const { output } = this;
    const original = join(this.config.root, 'dist', 'playground.html');
    const path = resolve(args.file ?? original);
    if (args.file !== undefined) saveCopy(original, path);
    output.line(printable(path));
    const isOpen = !flags['no-open'] && (await openInBrowser(pathToFileURL(path).href, output));
    if (isOpen && args.file === undefined) {
      // A sandboxed browser, such as Ubuntu's Firefox, reads neither /usr nor hidden directories.
      output.note('if the browser cannot read the file, open a copy from your home directory:');
      output.note(omnikv`playground omnipaxos.html`, { isCommand: true });
    }
    if (!isOpen && !flags['no-open']) output.note('open that file in any browser');
    output.success({ path });
  }
}

function saveCopy(original: string, path: string): void {
  if (!/\.html?$/i.test(path)) throw usageError('playground', 'FILE must end in .html');
  if (existsSync(path)) throw usageError('playground', `${printable(path)} already exists`);
  try {
    copyFileSync(original, path, constants.COPYFILE_EXCL);
  } catch (cause) {
    throw systemError(cause, `writing ${path}`);
  }
}
