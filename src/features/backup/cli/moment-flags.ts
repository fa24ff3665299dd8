/** The flags that select a moment in an archive. */

import { custom, option } from '@oclif/core/flags';
import type { Moment } from '../archive/index.ts';
import { isArchiveLocation, isBucketUrl } from '../object-store/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { quoteForMessage } from '../../../cli/terminal/output.ts';
import { indexFlag } from '../../../cli/base/flags.ts';
import { parseTime } from '../../../cli/base/parse-time.ts';
import { usageError } from '../../../cli/base/to-omnikv-error.ts';

const timeFlag = custom<number>({
  helpValue: 'TIME',
  parse: async (text) => await Promise.resolve(parseTime(text, Date.now())),
});

export function historyFlag() {
  return indexFlag({ description: "use only the archive's timeline with this number" });
}

const clusterIdFlag = custom({
  helpValue: 'ID',
  parse: async (text) => {
    if (/^[0-9a-f]{32}$/.test(text)) return await Promise.resolve(text);
    const message = `${quoteForMessage(text)} is not a cluster id, which has 32 hex digits`;
    throw new OmnikvError('OMNIKV_USAGE', message);
  },
});

export function clusterFlag() {
  return clusterIdFlag({
    description: 'the cluster to read, if the archive continues after a restore',
  });
}

export function momentFlags() {
  return {
    at: timeFlag({ description: 'the archived state at this time: ISO 8601, or "10m ago"' }),
    clock: option({ options: ['both', 'leader'] as const })({
      description:
        "with --at, the clocks to use: both or leader; leader ignores the archiver's clock (both)",
    }),
    before: indexFlag({
      description: 'the archived state just before the entry at this index',
    }),
    history: historyFlag(),
    cluster: clusterFlag(),
  };
}

export interface MomentFlags {
  readonly at?: number | undefined;
  readonly clock?: 'both' | 'leader' | undefined;
  readonly before?: number | undefined;
  readonly history?: number | undefined;
  readonly cluster?: string | undefined;
}

/** Returns undefined unless `path` is a directory or a bucket's prefix, which is read as an archive. */
export async function momentOf(
  command: string,
  path: string | undefined,
  flags: MomentFlags,
): Promise<Moment | undefined> {
  const moment = selectedMoment(command, flags);
  if (path === undefined || !(await isArchiveLocation(path))) {
    const flag = (['at', 'before', 'history', 'cluster'] as const).find(
      (name) => flags[name] !== undefined,
    );
    if (flag === undefined) return undefined;
    const found =
      path === undefined
        ? ''
        : `, and ${path} is ${isBucketUrl(path) ? 'a file' : 'not a directory'}`;
    throw usageError(command, `--${flag} needs the directory of an archive${found}`);
  }
  return moment;
}

/** The word of a command line that has the value of --at, as it was typed. */
export function typedTimeIn(argv: readonly string[]): string | undefined {
  return argv.find((word, index) => word.startsWith('--at=') || argv[index - 1] === '--at');
}

export function selectedMoment(
  command: string,
  { at, clock, before, history }: MomentFlags,
): Moment {
  if (at === undefined && clock !== undefined)
    throw usageError(command, '--clock is only for --at');
  if (at !== undefined && before !== undefined)
    throw usageError(command, '--at and --before both select a moment: use one of them');
  if (at !== undefined) return { kind: 'at', timeMs: at, clock, history };
  return before === undefined
    ? { kind: 'latest', history }
    : { kind: 'before', idx: before, history };
}
