/**
 * What several hosts cost: TLS on all links against Unix sockets and against etcd with TLS, scraping
 * the metrics, and the recovery from a silent partition.
 *
 * npm run bench -- hosts --repetitions 3 --duration 2 --warm-up 5 --cut 30 --vs etcd,unix
 *
 * Durations are in seconds. The partition needs root, and `--cut 0` leaves it out.
 */

import { readArguments } from '../harness/arguments.ts';
import { loadPuts } from '../systems/use-system.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { compare, targetOf, type Comparison, type Rounds } from '../harness/comparison.ts';
import { etcd } from '../peers/etcd-system.ts';
import { reportTargets, say } from '../harness/targets.ts';
import { startEtcdOverTls, startOverTls, startOverUnix, type LoadedCluster } from './clusters.ts';
import { whyNoHosts } from './namespaces.ts';
import { measureSilentCut } from './silent-cut.ts';

const LOAD = { concurrency: 256, keyCount: 1_000 };
/** Each round has a new load process, whose code must be compiled first. */
const ROUND_WARM_UP_MS = 1_000;
const SCRAPE_PERIOD_MS = 1_000;
/** The share of the throughput with which `bench -- gate` passes. */
const GATE_BOUND = 0.9;

async function comparePuts(
  rounds: Rounds,
  warmUpMs: number,
  others: readonly string[],
): Promise<readonly Comparison[]> {
  const rateOf = (cluster: LoadedCluster) => async (): Promise<number> => {
    const load = { ...LOAD, durationMs: rounds.durationMs, warmUpMs: ROUND_WARM_UP_MS };
    return (await loadPuts(cluster, cluster, load)).opsPerSecond;
  };
  const warmed = <Started extends LoadedCluster, Result>(
    start: (directory: string) => Promise<Started>,
    use: (cluster: Started) => Promise<Result>,
  ) =>
    withStarted(start, async (cluster) => {
      await loadPuts(cluster, cluster, { ...LOAD, durationMs: 1_000, warmUpMs });
      return await use(cluster);
    });
  const what = 'puts, 256 callers, all links TLS';
  return await warmed(startOverTls, async (tls) => {
    const comparisons: Comparison[] = [];
    if (others.includes('etcd')) {
      const against = (other: LoadedCluster) =>
        compare(what, '/s', 'etcd with TLS', [rateOf(tls), rateOf(other)], rounds, { atLeast: 3 });
      comparisons.push(await warmed(startEtcdOverTls, against));
    }
    if (!others.includes('unix')) return comparisons;
    return await warmed(startOverUnix, async (unix) => {
      const scraped = () => whileScraping(unix.metricsUrls, rateOf(unix));
      return [
        ...comparisons,
        await compare(what, '/s', 'Unix sockets', [rateOf(tls), rateOf(unix)], rounds, {
          atLeast: 0.65,
        }),
        await compare(
          'puts, 256 callers, a scrape every second',
          '/s',
          'no scrapes',
          [scraped, rateOf(unix)],
          rounds,
          { atLeast: GATE_BOUND },
        ),
      ];
    });
  });
}

/** Scrapes every node while `measure` runs. A scrape that fails makes the measurement fail. */
async function whileScraping(
  urls: readonly string[],
  measure: () => Promise<number>,
): Promise<number> {
  const scrape = async (url: string): Promise<boolean> => {
    const response = await fetch(url).catch(() => undefined);
    return (await response?.text())?.includes('omnikv_is_leader') === true;
  };
  const scrapes: Promise<boolean>[] = [];
  const timer = setInterval(() => scrapes.push(...urls.map(scrape)), SCRAPE_PERIOD_MS);
  const rate = await measure().finally(() => clearInterval(timer));
  if ((await Promise.all(scrapes)).includes(false)) throw new Error('a scrape failed');
  return rate;
}

await runScript('hosts', async () => {
  const given = readArguments({
    repetitions: '3',
    duration: '2',
    'warm-up': '5',
    cut: '30',
    vs: 'etcd,unix',
  });
  const others = given.subset('vs');
  const missing = others.includes('etcd') ? await etcd.missing() : undefined;
  if (missing !== undefined) throw new Error(`etcd: ${missing}`);
  const rounds = { count: given.count('repetitions'), durationMs: given.count('duration') * 1_000 };
  const figures = [...(await comparePuts(rounds, given.count('warm-up') * 1_000, others))];
  const cutMs = given.count('cut') * 1_000;
  const obstacle = cutMs === 0 ? '--cut is 0' : whyNoHosts();
  if (obstacle === undefined) figures.push(...(await measureSilentCut(cutMs)));
  else say(`the silent cut is not measured: ${obstacle}`);
  reportTargets({ targets: figures.map(targetOf), figures }, given.isJson);
});
