/**
 * Tells systemd when the node is first ready; see sd_notify(3).
 *
 * Node.js cannot send to a Unix datagram socket, so this runs `systemd-notify`. The unit needs
 * `NotifyAccess=all` to accept the message from that child process.
 */

import { execFile } from '../../../core/base/platform/node/without-execa.ts';
import type { Logger, Scheduler } from '../../../core/base/platform/ports/index.ts';
import type { HealthSource } from '../../hosts/port/health-server.ts';

const POLL_MS = 50;

export interface NotifyOptions {
  readonly source: Pick<HealthSource, 'whyNotReady'>;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** Does nothing unless systemd has named a socket for notifications. */
export function notifyWhenReady(options: NotifyOptions): void {
  const { NOTIFY_SOCKET, PATH } = process.env;
  if (NOTIFY_SOCKET === undefined) return;
  if (options.source.whyNotReady() !== undefined) {
    options.scheduler.after(POLL_MS, () => notifyWhenReady(options));
    return;
  }
  execFile('systemd-notify', ['--ready'], { env: { NOTIFY_SOCKET, PATH } }, (error) => {
    if (error === null) options.logger.info('systemd-notified');
    else options.logger.warn('systemd-not-notified', { error: error.message });
  });
}
