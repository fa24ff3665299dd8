/** Finds the processes of a script or a test, independently of the product's own adapters. */

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

/** False on other systems, and in their imitation by test/support/no-linux.cjs. */
export const IS_LINUX = process.platform === 'linux' && process.env.OMNIKV_TEST_ASKED === undefined;

/** Finds the other processes whose command line names this path, or one below it. */
export function processesOf(path) {
  if (!/^\/./.test(path)) throw new Error(`"${path}" could match the processes of other programs`);
  // A minimal installation of Linux has no `ps`.
  const found = IS_LINUX ? findInProc(path) : findWithPs(path);
  return found.filter(({ osPid }) => osPid !== process.pid);
}

function findInProc(path) {
  const osPids = readdirSync('/proc').map(Number).filter(Number.isSafeInteger);
  return osPids.flatMap((osPid) => {
    try {
      const words = readFileSync(`/proc/${osPid}/cmdline`, 'utf8').split('\0');
      const isNamed = words.some((word) => word === path || word.startsWith(`${path}/`));
      return isNamed ? { osPid, command: words.join(' ').trim() } : [];
    } catch {
      // The process has exited meanwhile.
      return [];
    }
  });
}

/** `ps` joins the arguments with spaces, and each system has its own escapes for non-ASCII bytes. */
function findWithPs(path) {
  const escaped = path
    .split(/[^ -~]+/)
    .map(RegExp.escape)
    .join('\\S+');
  const pattern = new RegExp(`(?:^| )${escaped}(?:$|[ /])`);
  const options = { encoding: 'utf8', maxBuffer: Infinity };
  const rows = execFileSync('ps', ['-A', '-ww', '-o', 'pid=', '-o', 'args='], options);
  return [...rows.matchAll(/^ *(\d+) +(.*)$/gm)]
    .map(([, osPid, command]) => ({ osPid: Number(osPid), command }))
    .filter(({ command }) => pattern.test(command));
}
