/**
 * An archive gains 17,000 objects a day if it is never merged, and otherwise 100,000 a year. A catalog
 * folds consecutive ones into a run, which plans treat like one merged object, and which needs 12 bytes
 * for each of its parts.
 */

import { nameOf, type ArchiveObject, type LogObject, type Run } from './names.ts';

const MAX_STEP = 2 ** 32 - 1;

/** Whether `partsOf` can rebuild the object. An empty one is damaged, and must stay visible. */
export function isFoldable(log: LogObject): boolean {
  const fits = stepsOf(log).every((step) => step >= 0 && step <= MAX_STEP);
  return log.sizeBytes > 0 && fits && nameOf(log) === log.name;
}

export function continuesRun(last: LogObject, log: LogObject): boolean {
  const isAlike =
    last.history === log.history && last.era === log.era && last.isCold === log.isCold;
  return isAlike && last.endIdx === log.firstIdx && last.toMs === log.fromMs;
}

export function fold(parts: readonly LogObject[]): LogObject {
  const { name: lastName, endIdx, toMs } = parts.at(-1)!;
  const sizeBytes = parts.reduce((sum, part) => sum + part.sizeBytes, 0);
  const steps = new Uint32Array(3 * parts.length);
  for (const [at, part] of parts.entries()) steps.set(stepsOf(part), 3 * at);
  return { ...parts[0]!, endIdx, toMs, sizeBytes, run: { lastName, steps } };
}

/** The stored objects for which an object of a catalog stands. */
export function partsOf<Whole extends ArchiveObject>(object: Whole): (Whole | LogObject)[] {
  if (object.kind !== 'log' || object.run === undefined) return [object];
  const { run, ...first }: LogObject = object;
  const parts: LogObject[] = [];
  let { firstIdx, fromMs } = first;
  for (let at = 0; at < run.steps.length; at += 3) {
    const [entryCount, durationMs, sizeBytes] = run.steps.subarray(at, at + 3);
    const [endIdx, toMs] = [firstIdx + entryCount!, fromMs + durationMs!];
    const part = { ...first, firstIdx, endIdx, fromMs, toMs, sizeBytes: sizeBytes! };
    parts.push({ ...part, name: nameOf(part) });
    [firstIdx, fromMs] = [endIdx, toMs];
  }
  return parts;
}

export function runOf(object: ArchiveObject): LogObject['run'] {
  return object.kind === 'log' ? object.run : undefined;
}

/** Whether the name sorts among those of the object's parts. */
export function spansName(object: ArchiveObject, name: string): boolean {
  return object.name <= name && name <= (runOf(object)?.lastName ?? object.name);
}

/** The size of the run's part at that position. */
export function partBytesOf({ steps }: Run, at: number): number | undefined {
  return steps[3 * at + 2];
}

export function countParts(objects: readonly ArchiveObject[]): number {
  return objects.reduce((sum, object) => sum + (runOf(object)?.steps.length ?? 3) / 3, 0);
}

function stepsOf({ firstIdx, endIdx, fromMs, toMs, sizeBytes }: LogObject): number[] {
  return [endIdx - firstIdx, toMs - fromMs, sizeBytes];
}
