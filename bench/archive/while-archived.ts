import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BIN, runOmnikv } from '../omnikv/omnikv-system.ts';
import { startProcess, stopProcess, untilReady } from '../processes.ts';

/** Runs `work` while the cluster in `directory` is archived, and also returns the archive's size. */
export async function whileArchived<R>(
  directory: string,
  work: (archive: string) => Promise<R>,
): Promise<{ result: R; sizeBytes: number }> {
  const [archive, log] = [join(directory, 'archive'), join(directory, 'archiver.log')];
  const words = [BIN, 'backup', archive, '--follow', '--dir', directory];
  const archiver = startProcess(process.execPath, words, log);
  let result: R;
  try {
    const isCurrent = () => Promise.resolve(readFileSync(log, 'utf8').includes('is up to date'));
    await untilReady('the archive', isCurrent, 60_000);
    result = await work(archive);
  } finally {
    await stopProcess(archiver);
  }
  const answer = await runOmnikv(directory, 'entries', archive, '--check', '--json');
  const { sizeBytes, ranges } = JSON.parse(answer) as { sizeBytes: number; ranges: unknown[] };
  if (archiver.exitCode !== 0 || ranges.length !== 1) throw new Error('the archive is incomplete');
  return { result, sizeBytes };
}
