/** omnikv watch: prints changes of keys as they happen. */

import { string as stringArgument } from '@oclif/core/args';
import { boolean, string } from '@oclif/core/flags';
import { durationFlag, indexFlag, timeoutFlag } from '../cli/base/flags.js';
import { StoreCommand } from '../cli/operations/store-command.js';
import { toJson } from '../cli/terminal/output.js';
import { changeToJson, changeToLine } from '../cli/views/render-changes.js';
import { checkQuery } from '../core/client/callback-client.js';
import { Alarm } from '../core/client/coordination/alarm.js';
import type { WatchRequest } from '../core/client/coordination/watch-stream.js';
import { Watches } from '../core/client/coordination/watches.js';
import type { Client } from '../core/client/index.js';
import { realPorts } from '../core/client/real-ports.js';
import { EXIT, OmnikvError } from '../core/errors.js';
import { refuse } from '../core/kv/model/validate.js';

export default class Watch extends StoreCommand {
  static override readonly effect = 'reads';
  static override summary = 'Print changes of keys as they happen, one a line.';
  static override description =
    'A line has the log index, then put, delete or expire, the key, and the value of a put. The ' +
    'watch has no gaps and no repeats, and continues through crashes and elections. With --json ' +
    'each line is an object, whose "next" is the --since that continues after it.';
  static override examples = [
    '<%= config.bin %> watch config: --for 1s',
    '<%= config.bin %> watch --key leader --state --for 1s --json',
  ];
  static override args = {
    prefix: stringArgument({ description: 'only keys that begin with this', ignoreStdin: true }),
  };
  static override flags = {
    key: string({ description: 'only this key', helpValue: 'KEY' }),
    since: indexFlag({ description: 'start at this log index, instead of now' }),
    state: boolean({ description: 'print the current keys first, between "reset" and "synced"' }),
    for: durationFlag({ description: 'stop after this time, instead of at Ctrl-C' }),
    timeout: timeoutFlag(),
  };

  protected override interrupt(): void {
    this.output.endLine();
    process.exit(EXIT.interrupted);
  }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Watch);
    if (args.prefix !== undefined && flags.key !== undefined) {
      throw new OmnikvError('OMNIKV_USAGE', 'watch takes a prefix or --key, not both', {
        suggestions: ['omnikv watch PREFIX', 'omnikv watch --key KEY'],
      });
    }
    const selector = { key: flags.key ?? args.prefix ?? '', isPrefix: flags.key === undefined };
    refuse(checkQuery({ kind: 'watch', selector, since: 0, waitMs: 0 }));
    const client = await this.openClient(flags);
    try {
      // A watch waits through any outage, but a cluster that is down from the start is an error.
      const { appliedIdx } = await this.step('watch: waiting for the cluster', () =>
        client.send({ kind: 'getMany', keys: [], consistency: 'linearizable', omitsValues: true }),
      );
      const since = flags.since ?? (flags.state ? undefined : appliedIdx);
      if (this.output.isTerminal && !flags.state) this.output.note(`watching from index ${since}`);
      await this.#print(client, { selector, since, isFromState: flags.state }, flags.for);
    } finally {
      client.close();
    }
  }

  #print(client: Client, request: WatchRequest, durationMs = Infinity): Promise<void> {
    const { output } = this;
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
}
