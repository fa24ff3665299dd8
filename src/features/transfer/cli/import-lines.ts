/**
 * Lines of operations as `import` reads them: everything that `batch` accepts, and also puts whose
 * value is any JSON, and the summary line that ends the output of `export --json`.
 */

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import { bytesOfText } from '../../../core/base/codec/byte-string.ts';
import { adviceOf, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import type { Client } from '../../../core/client/index.ts';
import {
  FormatError,
  readJsonLine,
  RedisRecordError,
  splitExportFields,
  type KeyRecord,
} from '../formats/index.ts';
import { KeyTally } from '../import/index.ts';
import { clusterExchange, DatabaseReader, RejectionError } from '../../redis/key-readers/index.ts';
import type { Output } from '../../../cli/terminal/output.ts';
import { listKeys } from './render-import.ts';
import type { BatchObserver } from './batch-command.ts';
import type { Outcome } from '../../../cli/operations/operation-outcome.ts';
import type { KeyOperation } from '../../../cli/verbs/index.ts';
import { parseOperationLine } from './export-lines.ts';
import type { ParsedOperation } from '../../../cli/verbs/operation-line.ts';

/** JSON.parse may round a number with a fraction or an exponent to a whole one. */
const INEXACT_VALUE = /"value"\s*:\s*-?\d+[.eE]/;

function putOf({ key, value, ttlMs, expiresAtMs }: KeyRecord): KeyOperation {
  const operation = { kind: 'put', key, value, condition: undefined, ttlMs } as const;
  return { kind: 'change', operation, requestId: undefined, node: undefined, expiresAtMs };
}

export function isOperation(line: string): boolean {
  // A TSV file of settings may well have a row `quota<TAB>512MiB`, which must not set the quota.
  return !/^\s*quota\b/.test(line) && parseOperationLine(line)?.kind === 'operation';
}

export function parseImportLine(line: string): ParsedOperation | undefined {
  const parsed = parseOperationLine(line);
  if (!/^\s*\{/.test(line) || (parsed?.kind !== 'bad' && !INEXACT_VALUE.test(line))) return parsed;
  try {
    const [record, second] = readJsonLine(line);
    if (second !== undefined) return parsed;
    const exportedCount = splitExportFields(line, 1).recordCount;
    return record && { kind: 'operation', operation: putOf(record), exportedCount };
  } catch (error) {
    if (error instanceof RedisRecordError) {
      const rejection = new OmnikvError('OMNIKV_USAGE', error.message, {
        suggestions: [...error.advice],
      });
      return { kind: 'bad', column: 1, error: rejection };
    }
    if (error instanceof FormatError) return parsed;
    throw error;
  }
}

/**
 * Converts a line into key records, for an import that is validated before anything is written.
 * Such an import can hold only unconditional puts.
 */
export function recordsOfLine(text: string, line: number): readonly KeyRecord[] {
  const parsed = parseImportLine(text);
  if (parsed === undefined) return [];
  if (parsed.kind === 'bad') {
    throw new FormatError(line, parsed.error.message, ...adviceOf(parsed.error));
  }
  const { operation: change, expiresAtMs } =
    parsed.operation.kind === 'change' ? parsed.operation : {};
  if (change?.kind === 'put' && change.condition === undefined && change.ttlMs !== 'keep') {
    return [{ key: change.key, value: change.value, ttlMs: change.ttlMs, expiresAtMs }];
  }
  const message =
    '--prefix, --dry-run, --compare, --keep-existing, --keep-deadlines, --merge, --replace and --encoding work only if every operation is a plain put';
  throw new FormatError(line, message, advice`to run any operation: ${omnikv`batch FILE`}`);
}

/** Names the keys that the puts of a list of operations replace, by looking each one up first. */
export class ReplacedByLines implements BatchObserver {
  readonly #output: Output;
  readonly #replaced = new KeyTally();
  #reader: DatabaseReader | undefined;
  /** Why the lookups have ended. An outage would otherwise double the timeout of every line. */
  #failure: string | undefined;
  #uncheckedCount = 0;

  constructor(output: Output) {
    this.#output = output;
  }

  async around(client: Client, line: KeyOperation, run: () => Promise<Outcome>): Promise<Outcome> {
    if (line.kind !== 'change' || line.operation.kind !== 'put') return await run();
    const key = bytesOfText(line.operation.key);
    const existed = await this.#exists(client, key);
    const outcome = await run();
    if (outcome.kind !== 'ok') return outcome;
    if (existed === undefined) this.#uncheckedCount += 1;
    else if (existed) this.#replaced.add({ db: 0, key });
    return outcome;
  }

  end(): void {
    if (this.#replaced.count > 0)
      this.#output.note(`replaced ${listKeys(this.#replaced, 'existing key')}`);
    if (this.#uncheckedCount === 0) return;
    this.#output.note(
      `cannot tell whether ${this.#uncheckedCount} of the puts replaced a key: ${this.#failure}`,
    );
  }

  async #exists(client: Client, key: string): Promise<boolean | undefined> {
    if (this.#failure !== undefined) return undefined;
    try {
      this.#reader ??= new DatabaseReader(clusterExchange(client, {}), 0);
      return (await this.#reader.call('EXISTS', key)) === 1;
    } catch (error) {
      // The put of a key that the user may not read fails too.
      if (error instanceof RejectionError) return false;
      this.#failure = reasonOf(error);
      return undefined;
    }
  }
}
