import type { Input } from '../../../core/files/index.ts';

const HEAD_BYTES = 64;

const SIGNATURES = {
  jsonl: /^\{"op":[^\n]*,"exportedRecords":\d+\}\n/,
  csv: /^key,value,kind,ttlMs,ttlFrom,exportedRecords\n/,
  // A file of Redis or Valkey names the server's version first.
  rdb: /^REDIS\d{4}\xfa\x05ctime/,
} as const;

/** Whether `omnikv export` has written the input in this format. An export does not name its cluster. */
export async function isExport(input: Input, format: keyof typeof SIGNATURES): Promise<boolean> {
  let head = await input.peek((bytes) => bytes.length >= HEAD_BYTES);
  // Only the end of the first line tells an export from a list of operations.
  if (head.toString('latin1', 0, HEAD_BYTES).startsWith('{"op":'))
    head = await input.peek((bytes) => bytes.includes('\n'));
  return SIGNATURES[format].test(head.toString('latin1'));
}
