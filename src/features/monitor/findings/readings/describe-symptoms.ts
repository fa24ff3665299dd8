/** The wording for sick nodes, and the advice. */

import { formatDuration } from '../../../../core/base/text.ts';
import type { SickNode } from '../../../../core/admin/status/symptoms.ts';

export function describeSymptom(sick: SickNode): string {
  const node = `node ${sick.pid}`;
  const time = formatDuration(sick.durationMs);
  switch (sick.kind) {
    case 'slowDisk':
      return `the disk of ${node} is slow (${sick.isUnfinished === true ? `a sync has taken ${time} so far` : `a sync took ${time}`})`;
    case 'stalledDisk':
      return `the disk of ${node} has stalled (a sync has not ended for ${time})`;
    case 'starved':
      return `${node} is starved of CPU (its event loop waited for up to ${time} at a time)`;
    case 'blocked':
      return `${node} has been blocked for ${time}, probably in a write to a stalled disk`;
    case 'busy':
      return `${node} has not answered for ${time}, and is busy or starved of CPU`;
  }
}

export function describeRecovery({ pid, kind }: Pick<SickNode, 'pid' | 'kind'>): string {
  switch (kind) {
    case 'slowDisk':
      return `the disk of node ${pid} is no longer slow`;
    case 'stalledDisk':
      return `the disk of node ${pid} syncs again`;
    case 'starved':
      return `node ${pid} is no longer starved of CPU`;
    case 'blocked':
    case 'busy':
      return `node ${pid} answers again`;
  }
}

export function adviceOn({ pid, kind }: SickNode): string {
  switch (kind) {
    case 'slowDisk':
      return `check what else uses the disk of node ${pid}, or move its data to a faster one`;
    case 'stalledDisk':
    case 'blocked':
      return `check the disk of node ${pid}, and replace the node if it does not recover`;
    case 'starved':
    case 'busy':
      return `check the CPU limit of node ${pid}, and what else runs on its host`;
  }
}
