/** All processes of the machine, as `ps` shows them. */

import { spawnSync } from '../node/without-execa.ts';
import type { ProcessList } from '../ports/processes.ts';

const COLUMNS = ['pid', 'ppid', 'pgid', 'stat'].flatMap((name) => ['-o', `${name}=`]);

export const portableProcessList: ProcessList = {
  hasStartTimes: false,

  list() {
    const rows = ps('-A', ...COLUMNS).matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]/gm);
    return [...rows].map(([, osPid, parent, group]) => {
      return { osPid: Number(osPid), parent: Number(parent), group: Number(group) };
    });
  },

  describeChild: (osPid, isDetached) => ({
    osPid,
    parent: process.pid,
    group: isDetached ? osPid : 0,
  }),

  environmentOf(osPid) {
    // `ps` appends the entries to the command line, and separates them only with spaces.
    return ps('eww', String(osPid))
      .trimEnd()
      .split(/ (?=[^\s=]+=)/)
      .slice(1);
  },
};

function ps(...args: string[]): string {
  const { stdout, error } = spawnSync('ps', args, { encoding: 'utf8', maxBuffer: Infinity });
  return error === undefined ? stdout : '';
}
