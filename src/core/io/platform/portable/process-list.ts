/** All processes of the machine, as the POSIX options of `ps` show them. */

import { spawnSync } from '../node/without-execa.js';
import type { ProcessList } from '../ports/processes.js';

const COLUMNS = ['pid', 'ppid', 'pgid', 'stat'].flatMap((name) => ['-o', `${name}=`]);

export const portableProcessList: ProcessList = {
  list() {
    // The output is null if `ps` cannot be started.
    const output = spawnSync('ps', ['-A', ...COLUMNS], { encoding: 'utf8' }).stdout as
      | string
      | null;
    const rows = (output ?? '').matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]/gm);
    return [...rows].map(([, osPid, parent, group]) => {
      return { osPid: Number(osPid), parent: Number(parent), group: Number(group) };
    });
  },

  describeChild: (osPid, isDetached) => ({
    osPid,
    parent: process.pid,
    group: isDetached ? osPid : 0,
  }),

  environmentOf: () => [],
};
