/**
 * Remembers when a client last reported a backup, for the metric of its age.
 *
 * The times are not replicated, because an idle cluster with an archive must not write to its log.
 * The client tells every node, and each node keeps the times of its own clock in a file.
 */

import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';

import { BACKUP_KINDS, type BackupKind } from '../../../logic/wire/client-messages.js';
import type { Exposition } from './exposition.js';

type Times = Partial<Record<BackupKind, number>>;

/** An archive reports every few seconds, and the file need not be that recent. */
const SAVE_INTERVAL_MS = 60_000;

export class BackupWatch {
  readonly #path: string;
  readonly #wallMs: () => number;
  #times: Times;
  #saved: Times;
  #saving = Promise.resolve();

  constructor(path: string, wallMs: () => number = Date.now) {
    this.#path = path;
    this.#wallMs = wallMs;
    this.#saved = this.#times = readTimes(path);
  }

  /** Resolves when the file is up to date. Never rejects. */
  record(kind: BackupKind): Promise<void> {
    const nowMs = this.#wallMs();
    const times = (this.#times = { ...this.#times, [kind]: nowMs });
    if (Math.abs(nowMs - (this.#saved[kind] ?? -Infinity)) < SAVE_INTERVAL_MS) return this.#saving;
    this.#saved = times;
    // A lost time only makes the backup look older after a restart.
    this.#saving = this.#saving
      .then(() => writeFile(this.#path, JSON.stringify(times), { mode: 0o600 }))
      .catch(() => undefined);
    return this.#saving;
  }

  writeMetrics(out: Exposition): void {
    out.gauge(
      'omnikv_backup_age_seconds',
      'Time since a backup file was completed, or since an archive last had every write.',
      BACKUP_KINDS.map((kind) => {
        const atMs = this.#times[kind];
        return [{ kind }, atMs && Math.max(0, this.#wallMs() - atMs) / 1_000];
      }),
    );
  }
}

function readTimes(path: string): Times {
  try {
    const stored = JSON.parse(readFileSync(path, 'utf8')) as Times;
    const known = BACKUP_KINDS.filter((kind) => Number.isSafeInteger(stored[kind]));
    return Object.fromEntries(known.map((kind) => [kind, stored[kind]]));
  } catch {
    return {};
  }
}
