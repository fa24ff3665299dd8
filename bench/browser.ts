/**
 * A real Chromium for tests and pictures, found on the PATH or through OMNIKV_CHROMIUM. Nothing is
 * downloaded.
 */

import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium, type Browser } from 'playwright-core';

const NAMES = ['chromium', 'chromium-browser', 'google-chrome'];
/** These flags keep the browser from contacting anything but the page. */
const ARGS = [
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--no-first-run',
  '--disable-quic',
];
/** Without a GPU, Chromium would emulate one, which costs more than drawing the page directly. */
const NO_GPU = '--disable-gpu';

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

export function findChromium(): string | undefined {
  const named = process.env.OMNIKV_CHROMIUM;
  if (named !== undefined) return named;
  const directories = (process.env.PATH ?? '').split(delimiter);
  const paths = NAMES.flatMap((name) => directories.map((directory) => join(directory, name)));
  return paths.find(isExecutable);
}

export async function openBrowser(): Promise<Browser> {
  const executablePath = findChromium();
  if (executablePath === undefined) throw new Error('no browser');
  return await chromium.launch({ executablePath, args: [...ARGS, NO_GPU] });
}

/** A suffix for the name of a suite that needs a browser. */
export function withoutBrowser(): string {
  return findChromium() === undefined ? ' (skipped: no browser)' : '';
}
