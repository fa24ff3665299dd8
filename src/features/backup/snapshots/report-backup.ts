/** Tells the nodes that a backup exists, so that their metrics show its age. */

import type { Client } from '../../../core/client/index.ts';
import type { BackupKind } from '../../../core/store/wire/client-messages.ts';

const REPORT_TIMEOUT_MS = 1_000;

/** Never rejects: a node that is down or too old only shows an older backup, or none. */
export async function reportBackup(
  client: Pick<Client, 'send'>,
  backup: BackupKind,
): Promise<void> {
  const options = { deadlineMs: REPORT_TIMEOUT_MS };
  const known = await client.send({ kind: 'members' }, options).catch(() => undefined);
  await Promise.allSettled(
    (known?.members ?? []).map(({ pid: node }) => {
      return client.send({ kind: 'backupStored', backup }, { ...options, node });
    }),
  );
}
