/** Runs `omnikv import --compare`, which only reads. */

import { OmnikvError } from '../../../core/base/errors.ts';
import type { Client, SendOptions } from '../../../core/client/index.ts';
import { compareCopy, describeLibraries, rejectChanged, type ImportData } from '../import/index.ts';
import {
  clusterExchange,
  errorOfRejection,
  readLeaderClock,
  RejectionError,
} from '../../redis/key-readers/index.ts';
import type { JsonObject, Output } from '../../../cli/terminal/output.ts';
import { runStep } from '../../../cli/terminal/progress.ts';
import { listFewKeys } from './render-import.ts';
import { describeScope } from './render-replacement.ts';

interface Compared {
  readonly answer: JsonObject;
  readonly error?: OmnikvError;
}

export async function runComparison(
  client: Client,
  data: ImportData,
  output: Output,
  options: SendOptions,
): Promise<Compared> {
  const clock = await readLeaderClock(client, options);
  const comparison = await runStep(output, 'comparing', () =>
    compareCopy(clusterExchange(client, options), data, clock),
  ).catch((error: unknown) => {
    throw error instanceof RejectionError ? errorOfRejection('cannot compare', error) : error;
  });
  const { equalCount: equal, different, missing, extra } = comparison;
  const keys = Object.entries({ different, missing, extra }).filter(([, { count }]) => count > 0);
  const libraries = Object.entries({
    different: comparison.differentLibraries,
    missing: comparison.missingLibraries,
  }).filter(([, { length }]) => length > 0);
  const isEqual = keys.length + libraries.length === 0;
  // Equal keys prove nothing about a source that has accepted further writes.
  if (isEqual) await runStep(output, 'comparing', () => rejectChanged(data));
  const counts = { equal, different: different.count, missing: missing.count, extra: extra.count };
  const summary = Object.entries(counts).map(([name, count]) => `${count} ${name}`);
  output.line(`compared ${describeScope(data.scope)}: ${summary.join(', ')}`);
  for (const [name, tally] of keys) output.note(`${name}: ${listFewKeys(tally)}`);
  for (const [name, list] of libraries) output.note(`${name}: ${describeLibraries(list)}`);
  const answer = {
    format: data.format,
    keys: data.keyCount,
    ...counts,
    skipped: data.obstacleCount,
  };
  if (isEqual) return { answer };
  const suggestions = ['Missing keys are only in the source, and extra keys only in the cluster.'];
  const message = 'the cluster differs from the source';
  return { answer, error: new OmnikvError('OMNIKV_DATA_DIFFERS', message, { suggestions }) };
}
