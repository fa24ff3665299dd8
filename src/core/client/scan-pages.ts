/**
 * Reads a range of any length in pages. Each page is one read, so the pages together are not a
 * snapshot: a key that changes during the scan appears as its page saw it.
 */

import { OmnikvError } from '../base/errors.ts';
import { checkScanBounds } from '../store/kv/model/validate.ts';
import { MAX_SCAN_LIMIT } from '../base/limits.ts';
import type { ScanItem, ScanRange } from '../store/wire/client-messages.ts';
import type { Client } from './client.ts';
import type { ScanOptions } from './options.ts';

export interface ScanPage {
  readonly items: readonly ScanItem[];
  readonly appliedIdx: number;
}

/** Joins all pages. The result has the `appliedIdx` of the last page. */
export async function scanAll(
  client: Pick<Client, 'send'>,
  options: ScanOptions,
): Promise<ScanPage> {
  const items = [];
  let appliedIdx = 0;
  for await (const page of scanPages(client, options)) {
    for (const item of page.items) items.push(item);
    appliedIdx = page.appliedIdx;
  }
  return { items, appliedIdx };
}

export async function* scanPages(
  client: Pick<Client, 'send'>,
  options: ScanOptions,
): AsyncGenerator<ScanPage, void> {
  const { consistency = 'linearizable' } = options;
  let left = options.limit ?? Number.MAX_SAFE_INTEGER;
  let range = firstRange(options, left);
  const violation = checkScanBounds({ ...range, limit: left });
  if (violation !== undefined) throw new OmnikvError(violation.code, violation.message);
  for (;;) {
    const { items, appliedIdx, hasMore } = await client.send(
      { kind: 'scan', range, consistency },
      options,
    );
    left -= items.length;
    // The caller owns the page, and may change it before it asks for the next one.
    const lastKey = items.at(-1)?.key;
    yield { items, appliedIdx };
    if (!hasMore || lastKey === undefined || left <= 0) return;
    range = { ...rangeAfter(range, lastKey), limit: Math.min(left, MAX_SCAN_LIMIT) };
  }
}

function firstRange(options: ScanOptions, limit: number): ScanRange {
  return {
    prefix: options.prefix ?? '',
    from: options.from,
    to: options.to,
    limit: Math.min(limit, MAX_SCAN_LIMIT),
    isReverse: options.isReverse ?? false,
    isKeysOnly: options.isKeysOnly ?? false,
  };
}

/** The successor of a key is that key with a zero byte appended. */
function rangeAfter(range: ScanRange, lastKey: string): ScanRange {
  return range.isReverse ? { ...range, to: lastKey } : { ...range, from: `${lastKey}\0` };
}
