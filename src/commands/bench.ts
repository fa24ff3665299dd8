/**
 * omnikv bench: runs a closed loop of puts, gets or incrs against the running cluster.
 *
 * The concurrent callers share one client, and each waits for a response before its next call.
 */

import { custom, option, string } from '@oclif/core/flags';
import type { InferredFlags } from '@oclif/core/interfaces';
import { advice, omnikv } from '../core/base/advice/index.ts';
import { ClusterCommand } from '../cli/base/cluster-command.ts';
import { byDefault, countFlag, durationFlag, parseCount, timeoutFlag } from '../cli/base/flags.ts';
import { isStandardOutput } from '../core/files/index.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { LineFile } from '../lab/cli/line-file.ts';
import { renderTable } from '../cli/terminal/output.ts';
import { withNextStep } from '../cli/base/unavailable-error.ts';
import { connectToCluster, type ClusterLocation } from '../core/cluster/index.ts';
import type { LoadOperation, LoadReport } from '../lab/load/index.ts';
import { DEFAULT_SESSION_LIMIT, MAX_VALUE_BYTES } from '../core/base/limits.ts';
import { nodeClock } from '../core/base/platform/node/node-clock.ts';
import { nodeRandom } from '../core/base/platform/node/node-random.ts';
import { nodeScheduler } from '../core/base/platform/node/node-scheduler.ts';

const OPERATIONS = ['put', 'get', 'incr', 'mixed'] as const satisfies readonly LoadOperation[];
const MAX_KEYS = 10_000_000;
const TYPICAL_KEYS = 1_000;
/**
 * A run with --record uses few keys, because its history of calls tests linearizability only if
 * callers contend for them.
 */
const RECORDED_KEYS = 32;

const PORTS = { clock: nodeClock, scheduler: nodeScheduler, random: nodeRandom };

type BenchFlags = InferredFlags<typeof Bench.flags> & { readonly keys: number };

export default class Bench extends ClusterCommand {
  static override summary = 'Measure the throughput and latency of puts, gets or incrs.';
  static override description =
    'Every put and incr is on the disks of a majority before it counts, and every get is ' +
    'linearizable. With a value size of 8, the values are numbers; with any other size, they are ' +
    'bytes. --op mixed is half puts and half gets. With --record, the run uses a few new keys, ' +
    'writes no value twice, and mixes in reads. --op mixed then has puts, gets, incrs, cas and ' +
    'deletes.';
  static override examples = [
    '<%= config.bin %> bench --op put --concurrency 256 --duration 2s',
    '<%= config.bin %> bench --op get --concurrency 16 --keys 100 --duration 500ms --json',
    '<%= config.bin %> bench --op mixed --concurrency 16 --duration 1s --record history.ndjson',
  ];
  static override flags = {
    op: option({
      description: 'the operation to measure',
      options: OPERATIONS,
      default: 'put' as const,
    })(),
    concurrency: countFlag({
      command: 'bench',
      name: 'concurrency',
      max: DEFAULT_SESSION_LIMIT,
      typical: 64,
      description: 'calls in flight',
    }),
    'value-size': countFlag({
      command: 'bench',
      name: 'value-size',
      max: MAX_VALUE_BYTES,
      typical: 8,
      description: 'the value size in bytes',
    }),
    keys: custom<number>()({
      description: `different keys, 1 to ${MAX_KEYS} (${TYPICAL_KEYS}, or ${RECORDED_KEYS} with --record)`,
      helpValue: 'N',
      parse: parseCount({ command: 'bench', name: 'keys', max: MAX_KEYS, typical: TYPICAL_KEYS }),
    }),
    duration: durationFlag({ description: 'how long to measure', ...byDefault(5_000) }),
    record: string({
      description: 'write every call and its result to FILE, for omnikv check',
      helpValue: 'FILE',
    }),
    timeout: timeoutFlag(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Bench);
    const typicalKeys = flags.record === undefined ? TYPICAL_KEYS : RECORDED_KEYS;
    const options = { ...flags, keys: flags.keys ?? typicalKeys };
    const label = `${options.op} with ${options.concurrency} callers`;
    const cluster = this.reachCluster(flags);
    const report = await this.step(label, async () => {
      const measured = await this.#measure(cluster, options);
      if (measured.operationCount > 0 || measured.firstError === undefined) return measured;
      throw await withNextStep(cluster, measured.firstError);
    });
    const isRecordPiped = options.record !== undefined && isStandardOutput(options.record);
    for (const line of renderTable(describe(report))) {
      if (isRecordPiped) this.output.note(line, { isCommand: true });
      else this.output.line(line);
    }
    if (report.firstError !== undefined)
      this.output.note(`the first error: ${report.firstError.code} ${report.firstError.message}`);
    if (options.record !== undefined && !isRecordPiped)
      this.output.note(advice`to check the history: ${omnikv`check ${options.record}`}`);
    this.output.success(answer(options, report));
  }

  async #measure(cluster: ClusterLocation, flags: BenchFlags): Promise<LoadReport> {
    const [{ startRecording }, { runClosedLoop, runRecordedLoop }] = await Promise.all([
      import('../lab/checker/recording.ts'),
      import('../lab/load/index.ts'),
    ]);
    if (flags.record === '-' && this.output.isJson) {
      throw usageError('bench', '--record - and --json both need standard output');
    }
    // Open the file first, so that an unwritable path fails before any load is generated.
    const file = flags.record === undefined ? undefined : new LineFile(flags.record);
    const client = await connectToCluster(cluster, {
      deadlineMs: flags.timeout,
      maxSessions: flags.concurrency,
    });
    const load = {
      operation: flags.op,
      keyCount: flags.keys,
      valueSizeBytes: flags['value-size'],
      concurrency: flags.concurrency,
      durationMs: flags.duration,
    };
    try {
      if (file === undefined) return await runClosedLoop(client, load, PORTS);
      const recorded = startRecording({ writeLine: (line) => file.write(line) })(client);
      return await runRecordedLoop(recorded, load, PORTS);
    } finally {
      client.close();
      file?.close();
    }
  }
}

function describe(report: LoadReport): readonly (readonly string[])[] {
  const ms = (value: number) => `${value.toFixed(2)} ms`;
  return [
    ['operations', String(report.operationCount)],
    ['per second', String(Math.round(report.opsPerSecond))],
    ['p50', ms(report.p50Ms)],
    ['p99', ms(report.p99Ms)],
    ['p99.9', ms(report.p999Ms)],
    ['errors', String(report.errors)],
    ['unknown', String(report.unknown)],
  ];
}

function answer(flags: BenchFlags, report: LoadReport) {
  return {
    operation: flags.op,
    concurrency: flags.concurrency,
    valueSizeBytes: flags['value-size'],
    keys: flags.keys,
    operations: report.operationCount,
    elapsedMs: report.elapsedMs,
    opsPerSecond: report.opsPerSecond,
    p50Ms: report.p50Ms,
    p99Ms: report.p99Ms,
    p999Ms: report.p999Ms,
    maxMs: report.maxMs,
    errors: report.errors,
    unknown: report.unknown,
    ...(flags.record === undefined ? {} : { recorded: flags.record }),
    ...(report.firstError === undefined ? {} : { firstError: report.firstError.message }),
  };
}
