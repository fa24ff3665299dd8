/** Runs a watch and prints its events. */

import { checkQuery } from '../../core/client/callback-client.js';
import { Alarm } from '../../core/client/coordination/alarm.js';
import type { WatchRequest } from '../../core/client/coordination/watch-stream.js';
import { Watches } from '../../core/client/coordination/watches.js';
import type { Client } from '../../core/client/index.js';
import { realPorts } from '../../core/client/real-ports.js';
import { OmnikvError } from '../../core/errors.js';
import type { KeySelector } from '../../core/kv/model/change.js';
import { refuse } from '../../core/kv/model/validate.js';
import { toJson, type Output } from '../terminal/output.js';
import { changeToJson, changeToLine } from '../views/render-changes.js';

export function selectorOf(prefix: string | undefined, key: string | undefined): KeySelector {
  if (prefix !== undefined && key !== undefined) {
    throw new OmnikvError('OMNIKV_USAGE', 'watch takes a prefix or --key, not both', {
      suggestions: ['omnikv watch PREFIX', 'omnikv watch --key KEY'],
    });
  }
  const selector = { key: key ?? prefix ?? '', isPrefix: key === undefined };
  refuse(checkQuery({ kind: 'watch', selector, since: 0, waitMs: 0 }));
  return selector;
}

export function printChanges(
  output: Output,
  client: Client,
  request: WatchRequest,
  durationMs = Infinity,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = new Alarm(realPorts, () => stream.stop());
    end.setAfter(durationMs);
    const stream = new Watches(client.sender, realPorts).open(request, {
      started: () => undefined,
      events: (events) => {
        const lines = events.map((event) =>
          output.isJson ? toJson(changeToJson(event)) : changeToLine(event),
        );
        // A slow reader pauses the watch, so that memory stays bounded.
        void Promise.resolve(output.lines(`${lines.join('\n')}\n`)).then(() => stream.resume());
      },
      ended: (error) => {
        end.clear();
        if (error === undefined) resolve();
        else reject(error);
      },
    });
  });
}
