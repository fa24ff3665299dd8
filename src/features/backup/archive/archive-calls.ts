/** The calls with which an archiver catches up on the log, and reports its health to the nodes. */

import { OmnikvError } from '../../../core/base/errors.ts';
import {
  LOG_PAGE_BYTES,
  LOG_PAGES_IN_FLIGHT,
  MAX_ARCHIVE_ERROR_BYTES,
} from '../../../core/base/limits.ts';
import type { ArchiveName, ArchiveReport } from '../../../core/store/wire/client-messages.ts';
import { unpackEntries } from '../../../core/store/wire/packed-entries.ts';
import type { AnswerTo, RequestOf } from '../../../core/store/wire/requests.ts';
import type { Client } from '../../../core/client/client.ts';
import type { SendOptions } from '../../../core/client/options.ts';

type Page = AnswerTo<'decidedLog'>;

/** A page holds at least one entry, which can take a slow link far longer than the deadline. */
export const LOG_READ_OPTIONS: SendOptions = { isTransfer: true };

const REPORT_TIMEOUT_MS = 1_000;
/** A range is sized to fill this share of a page, because the rest of a larger one costs a round trip. */
const PAGE_SHARE = 0.75;

/**
 * Yields the decided entries from `fromIdx` to `toIdx` in order, with several requests in flight. It
 * ends early at the first entry that the node lacks, and throws if `send` does.
 */
export async function* readLogPages(
  send: (request: RequestOf<'logPage'>) => Promise<Page>,
  { fromIdx, toIdx }: { readonly fromIdx: number; readonly toIdx: number },
): AsyncGenerator<Uint8Array[], void> {
  const ask = (startIdx: number, endIdx: number) => {
    const page = send({ kind: 'logPage', fromIdx: startIdx, toIdx: endIdx });
    // The caller may stop before this page is awaited.
    page.catch(() => undefined);
    return { page, endIdx };
  };
  const asked: ReturnType<typeof ask>[] = [];
  for (let idx = fromIdx; idx < toIdx;) {
    // The first page shows how many entries fit one.
    const { page, endIdx } = asked.shift() ?? { ...ask(idx, toIdx), endIdx: idx };
    const packed = (await page).entries;
    const entries = unpackEntries(packed);
    if (!entries.ok) throw new OmnikvError('OMNIKV_PROTOCOL', entries.error.reason);
    if (entries.value.length === 0) return;
    idx += entries.value.length;
    if (idx < endIdx) asked.unshift(ask(idx, endIdx));
    const count = Math.ceil((entries.value.length * PAGE_SHARE * LOG_PAGE_BYTES) / packed.length);
    let nextIdx = asked.at(-1)?.endIdx ?? idx;
    for (; asked.length < LOG_PAGES_IN_FLIGHT && nextIdx < toIdx; nextIdx += count) {
      asked.push(ask(nextIdx, Math.min(nextIdx + count, toIdx)));
    }
    yield entries.value;
  }
}

interface ReportExtras {
  readonly hasFailedAssertion?: boolean;
  readonly outdatedPlaces?: readonly string[] | undefined;
  readonly sharesDisk?: boolean | undefined;
}

/** Never rejects: a node that is down only keeps more of its log, and shows an older report. */
export async function reportArchive(
  client: Pick<Client, 'send'>,
  health: ArchiveReport,
  name: ArchiveName,
  { hasFailedAssertion = false, outdatedPlaces, sharesDisk }: ReportExtras = {},
): Promise<void> {
  const report = {
    ...health,
    ageMs: wholeMs(health.ageMs),
    windowStartMs: wholeMs(health.windowStartMs),
    error: health.error && withinLimit(health.error),
  };
  const deadlineMs = REPORT_TIMEOUT_MS;
  const known = await client.send({ kind: 'members' }, { deadlineMs }).catch(() => undefined);
  const { id } = name;
  const extras: RequestOf<'archiveAssertion' | 'outdatedPlaces' | 'archiveDisk'>[] = [];
  if (hasFailedAssertion) extras.push({ kind: 'archiveAssertion' });
  if (outdatedPlaces !== undefined)
    extras.push({ kind: 'outdatedPlaces', id, places: outdatedPlaces });
  if (sharesDisk !== undefined) extras.push({ kind: 'archiveDisk', id, isShared: sharesDisk });
  await Promise.allSettled(
    (known?.members ?? []).flatMap(({ pid: node }) => [
      client.send({ kind: 'namedArchiveReport', name, report }, { deadlineMs, node }),
      ...extras.map((request) => client.send(request, { deadlineMs, node })),
    ]),
  );
}

function withinLimit(error: string): string {
  const { read } = new TextEncoder().encodeInto(error, new Uint8Array(MAX_ARCHIVE_ERROR_BYTES));
  return error.slice(0, read).toWellFormed();
}

function wholeMs(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.max(0, Math.round(ms));
}
