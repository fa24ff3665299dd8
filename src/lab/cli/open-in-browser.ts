import { setTimeout as sleep } from 'node:timers/promises';

import { browserOpeners } from '../../core/base/platform/system.ts';
import type { Output } from '../../cli/terminal/output.ts';

/**
 * A program that opens a URL, such as xdg-open, exits at once, or becomes the browser and keeps
 * running.
 */
const OPENER_TIMEOUT_MS = 2_000;

/** Returns whether a browser started. `url` appears in the process list, so it must hold no secret. */
export async function openInBrowser(url: string, output: Output): Promise<boolean> {
  const openers = browserOpeners();
  const { execa } = await import('execa');
  for (const opener of openers) {
    // The browser is detached so that Ctrl-C in this terminal does not reach it.
    // Without `cwd`, execa throws if the working directory has been removed.
    const child = execa(opener, [url], { stdio: 'ignore', detached: true, cwd: '/' });
    child.nodeChildProcess.unref();
    const result = await Promise.race([child, sleep(OPENER_TIMEOUT_MS)]).catch(() => 'failed');
    if (result !== 'failed') return true;
  }
  const problem =
    openers.length === 0 ? 'there is no display here' : `${openers.join(' and ')} failed`;
  output.note(`no browser was opened: ${problem}`);
  return false;
}
