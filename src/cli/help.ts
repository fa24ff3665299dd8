/**
 * The help class, which oclif loads only when help is requested. omnikv draws the top-level help,
 * and oclif draws the help of a single command.
 */

import { CommandHelp as OclifCommandHelp, Help as OclifHelp } from '@oclif/core/help';
import { tutorialLine } from './base/tutorial.ts';
import { drawCommandList, drawFirstSteps } from './views/draw-help.ts';
import { Output } from './terminal/output.ts';

class CommandHelp extends OclifCommandHelp {
  /** Omits the summary, which is already printed at the top. */
  protected override description(): string | undefined {
    const { description } = this.command;
    return description === undefined ? undefined : this.wrap(description);
  }
}

export default class Help extends OclifHelp {
  protected override CommandHelpClass = CommandHelp;
  #listsAll = false;

  override async showHelp(argv: string[]): Promise<void> {
    this.#listsAll = argv.includes('--all');
    await super.showHelp(argv);
  }

  override async showRootHelp(): Promise<void> {
    const commands = this.config.commands.filter((command) => !command.hidden);
    const summaries = new Map(
      commands.map(({ id, summary = '' }) => [id.replaceAll(':', ' '), summary]),
    );
    const { drawing } = this.#output;
    this.#show(
      this.#listsAll
        ? drawCommandList(summaries, drawing)
        : drawFirstSteps(drawing, tutorialLine()),
    );
    await Promise.resolve();
  }

  #show(lines: readonly string[]): void {
    for (const line of lines) this.#output.line(line);
  }

  /** Help is always text, even with --json. */
  get #output(): Output {
    return new Output({ isJson: false });
  }
}
