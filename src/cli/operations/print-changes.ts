/** Runs a watch and prints its events. */

import { omnikv } from '../../core/base/advice/index.ts';
import { checkQuery } from '../../core/client/callback-client.ts';
import { Alarm } from '../../core/client/coordination/alarm.ts';
import type { WatchEvent, WatchRequest } from '../../core/client/coordination/watch-stream.ts';
import { Watches } from '../../core/client/coordination/watches.ts';
import type { Client } from '../../core/client/index.ts';
import { realPorts } from '../../core/client/real-ports.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import type { KeySelector } from '../../core/store/kv/model/change.ts';
import { refuse } from '../../core/store/kv/model/validate.ts';
import { toJson, type Output } from '../terminal/output.ts';
import { changeToJson, changeToLine } from '../views/render-changes.ts';

export function selectorOf(prefix: string | undefined, key: string | undefined): KeySelector {
  if (prefix !== undefined && key !== undefined) {
    throw new OmnikvError('OMNIKV_USAGE', 'watch takes a prefix or --key, not both', {
      suggestions: [omnikv`watch PREFIX`, omnikv`watch --key KEY`],
    });
  }
  const selector = { key: key ?? prefix ?? '', isPrefix: key === undefined };
  refuse(checkQuery({ kind: 'watch', selector, since: 0, waitMs: 0 }));
  return selector;
}

export interface WatchEnd {
  readonly durationMs?: number | undefined;
  /** How many changes to print. The current entries of a watch with `isFromState` do not count. */
  readonly count?: number | undefined;
}

export function printChanges(
  output: Output,
  client: Client,
  request: WatchRequest,
  { durationMs = Infinity, count = Infinity }: WatchEnd,
): Promise<void> {
  let leftCount = count;
  return new Promise((resolve, reject) => {
    const end = new Alarm(realPorts, () => stream.stop());
    end.setAfter(durationMs);
    const stream = new Watches(client.sender, realPorts).open(request, {
      started: () => undefined,
      events: (events) => {
        const lines: string[] = [];
        for (const event of events) {
          lines.push(output.isJson ? toJson(changeToJson(event)) : changeToLine(event));
          if (isChange(event)) leftCount -= 1;
          if (leftCount === 0) break;
        }
        const goOn = (): void => (leftCount === 0 ? stream.stop() : stream.resume());
        // A slow reader pauses the watch, so that memory stays bounded.
        void Promise.resolve(output.lines(`${lines.join('\n')}\n`)).then(goOn);
      },
      ended: (error) => {
        end.clear();
        if (error === undefined) resolve();
        else reject(error);
      },
    });
  });
}

/** An event that is part of the initial state has no cursor. */
function isChange(event: WatchEvent): boolean {
  return (event.type === 'put' || event.type === 'delete') && event.next > 0;
}
