/** Serves a cluster's dashboard until Ctrl-C, for `omnikv dashboard` and `omnikv demo`. */

import { once } from 'node:events';
import { join } from 'node:path';

import { omnikv } from '../../core/base/advice/index.ts';
import { findMembers } from '../../core/admin/index.ts';
import type { ReachedCluster } from '../../core/cluster/index.ts';
import type { Interruption } from '../../cli/terminal/interruption.ts';
import type { JsonObject, Output } from '../../cli/terminal/output.ts';
import { openPastEvents } from '../../features/monitor/cli/read-past-events.ts';
import { openInBrowser } from './open-in-browser.ts';

export interface ShowOptions {
  readonly cluster: ReachedCluster;
  /** The root directory of the omnikv package. */
  readonly root: string;
  readonly port: number | undefined;
  readonly opensBrowser: boolean;
  /** Shows the guided tour, and starts two test clients that write continuously. */
  readonly isDemo: boolean;
  readonly isReadOnly?: boolean;
  /** The end of the note that tells the user what Ctrl-C does. */
  readonly exitNote: string;
  readonly output: Output;
  /** The caller must already have called `begin()`. */
  readonly interruption: Interruption;
}

/** Resolves with the command's `--json` result when the dashboard has stopped. */
export async function showDashboard(options: ShowOptions): Promise<JsonObject> {
  const { cluster, root, output, isDemo } = options;
  const { signal } = options.interruption;
  const { Dashboard } = await import('../dashboard/index.ts');
  await findMembers(cluster);
  const dashboard = await Dashboard.open({
    cluster,
    port: options.port,
    isDemo,
    isReadOnly: options.isReadOnly === true,
    pageDirectory: join(root, 'dist', 'page'),
    audience: output.audience,
    readPast: await openPastEvents(cluster),
  });
  const { url, port } = dashboard;
  output.line(url);
  output.streamItem({ url, port });
  if (options.opensBrowser) await openInBrowser(dashboard.urlForBrowser(), output);
  output.note(`Ctrl-C stops the dashboard; ${options.exitNote}`);
  try {
    if (!signal.aborted) await Promise.race([dashboard.watched, once(signal, 'abort')]);
  } finally {
    output.endLine();
    const keys = await dashboard.close();
    const remove = omnikv`del ${keys}`;
    if (keys.length > 0 && !isDemo) {
      output.note('the keys of the writers could not be deleted; to delete them, run:');
      output.note(remove, { isCommand: true });
    }
  }
  return { url, port };
}
