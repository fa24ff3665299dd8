/** All processes of the machine with their parents and sessions, read from /proc. */

import { readdirSync, readFileSync } from 'node:fs';

import type { ListedProcess, ProcessList } from '../ports/processes.ts';
import { readProcessStat, type ProcessStat } from './processes.ts';

export const linuxProcessList: ProcessList = {
  hasStartTimes: true,

  list() {
    const osPids = readdirSync('/proc').map(Number).filter(Number.isSafeInteger);
    return osPids.flatMap((osPid) => {
      const stat = statOf(osPid);
      return stat === undefined || 'ZX'.includes(stat.state) ? [] : listed(osPid, stat);
    });
  },

  describeChild(osPid, isDetached) {
    const { startTime = 0 } = statOf(osPid) ?? {};
    // The child may have changed its group already, as an interactive shell does.
    const own = isDetached ? undefined : statOf(process.pid);
    const { group = osPid, session = osPid } = own ?? {};
    return { osPid, parent: process.pid, group, session, startTime };
  },

  environmentOf(osPid) {
    try {
      return readFileSync(`/proc/${osPid}/environ`, 'utf8').split('\0');
    } catch {
      return [];
    }
  },
};

function listed(osPid: number, { parent, group, session, startTime }: ProcessStat): ListedProcess {
  return { osPid, parent, group, session, startTime };
}

function statOf(osPid: number): ProcessStat | undefined {
  try {
    return readProcessStat(osPid);
  } catch {
    // A /proc that is mounted with `hidepid` denies access to the processes of other users.
    return undefined;
  }
}
