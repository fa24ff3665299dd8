/**
 * What does a change of members cost whoever writes? Under full load nodes are replaced, a follower and the leader in
 * turns, and then the whole majority.
 *
 * npm run bench:members -- --keys 1000000 --value-size 8 --changes 6 --vs etcd
 *
 * Each change is one command, which makes and starts the new nodes on the same cores. The pause is the longest time
 * without an acknowledgement around the moment in which the next configuration began; the log of a node tells that.
 * Beside it stands the longest such time in as much time before: a slow machine has long ones without any change.
 */

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readArguments } from './bench-options.js';
import { connectTo, fillKeys, runScript, withSystem } from './bench-run.js';
import { runOmnikv } from './omnikv/omnikv-system.js';
import { EtcdMembers } from './peers/etcd-members.js';
import { median } from './report.js';
import { WARM_UP_MS } from './system.js';
import { omnikvAlone, systemsAgainst, type MeasuredSystem } from './systems.js';
import { figure, reportTargets, say, type Target } from './targets.js';
import { nowMs, whileWriting, type Span, type Writes } from './writes.js';

const FILL_CONCURRENCY = 256;
const BASELINE_MS = 3_000;
/** A change is over long before, and the next group of entries comes after. */
const AROUND_CHANGE_MS = 150;

/** On two cores, where the command and the new node compile their code meanwhile. */
const MIN_RATE_SHARE = 0.6;

interface Command {
  readonly replaced: Replaced;
  readonly before: Span;
  readonly during: Span;
  /** When the next configuration began; the last one, if there were several. */
  readonly changedMs: number;
}

interface Change {
  readonly replaced: Replaced;
  /** From typing the command until the new node votes. */
  readonly joinMs: number;
  /** Around the moment in which the next configuration began. */
  readonly pauseMs: number;
  /** In as much time, before the command: the median of several. */
  readonly usualPauseMs: number;
  /** During the whole command. */
  readonly longestSilenceMs: number;
  /** Acknowledged writes during the command, of those in as much time before. */
  readonly rateShare: number;
  readonly perSecondBefore: number;
}

/** The first node's word for it. */
async function enteredAtMs(directory: string, configurationId: number): Promise<number> {
  const names = await readdir(join(directory, 'logs'));
  const texts = await Promise.all(
    names.map((name) => readFile(join(directory, 'logs', name), 'utf8')),
  );
  const lines = texts.join('\n').split('\n');
  const entered = lines
    .filter((line) => line.includes('"configuration-entered"'))
    .map((line) => JSON.parse(line) as { readonly time: string; readonly configurationId: number })
    .filter((event) => event.configurationId === configurationId);
  return Math.min(...entered.map(({ time }) => Date.parse(time)));
}

type Replaced = 'random' | 'leader' | 'majority';

async function majorityOf(directory: string): Promise<readonly string[]> {
  const answer = await runOmnikv(directory, 'member', 'list', '--json');
  const { members } = JSON.parse(answer) as { readonly members: readonly number[] };
  return members.slice(0, Math.floor(members.length / 2) + 1).map(String);
}

async function replace(directory: string, replaced: Replaced): Promise<Command> {
  const selectors = replaced === 'majority' ? await majorityOf(directory) : [replaced];
  const beforeMs = nowMs();
  await sleep(BASELINE_MS);
  const startedMs = nowMs();
  const answer = await runOmnikv(directory, 'member', 'replace', ...selectors, '--json');
  const during = { fromMs: startedMs, toMs: nowMs() };
  const { configurationId } = JSON.parse(answer) as { readonly configurationId: number };
  const changedMs = await enteredAtMs(directory, configurationId);
  say(`${replaced}: replaced after ${((changedMs - startedMs) / 1_000).toFixed(1)} s`);
  return { replaced, before: { fromMs: beforeMs, toMs: startedMs }, during, changedMs };
}

function changeOf({ replaced, before, during, changedMs }: Command, writes: Writes): Change {
  const pauseAround = (atMs: number): number =>
    writes.silenceMs({ fromMs: atMs - AROUND_CHANGE_MS, toMs: atMs + AROUND_CHANGE_MS });
  return {
    replaced,
    joinMs: changedMs - during.fromMs,
    pauseMs: pauseAround(changedMs),
    usualPauseMs: median(
      Array.from({ length: Math.floor(BASELINE_MS / (2 * AROUND_CHANGE_MS)) }, (_, i) =>
        pauseAround(before.fromMs + (2 * i + 1) * AROUND_CHANGE_MS),
      ),
    ),
    longestSilenceMs: writes.silenceMs(during),
    rateShare: writes.perSecond(during) / writes.perSecond(before),
    perSecondBefore: writes.perSecond(before),
  };
}

interface Data {
  readonly keys: number;
  readonly valueBytes: number;
}

async function fill(address: string, { keys, valueBytes }: Data): Promise<void> {
  const options = { address, concurrency: FILL_CONCURRENCY, valueBytes };
  const driver = await connectTo(omnikvAlone, options);
  await fillKeys(driver, { from: 0, to: keys, concurrency: FILL_CONCURRENCY });
  await driver.close();
}

await runScript('bench:members', async () => {
  const given = readArguments({ keys: '1000000', 'value-size': '8', changes: '6', vs: '' });
  const [, etcd] = systemsAgainst(given.list('vs').join());
  if (given.list('vs').some((name) => name !== 'etcd')) throw new Error('--vs: only etcd');
  const data = { keys: given.count('keys'), valueBytes: given.count('value-size') };
  const changes = await withSystem(omnikvAlone, 3, async ({ address }, directory) => {
    await fill(address, data);
    const { result, writes } = await whileWriting({ directory, ...data }, async () => {
      await sleep(WARM_UP_MS);
      const commands: Command[] = [];
      for (let i = 0; i < given.count('changes'); i++) {
        commands.push(await replace(directory, i % 2 === 0 ? 'random' : 'leader'));
      }
      return [...commands, await replace(directory, 'majority')];
    });
    return result.map((command) => changeOf(command, writes));
  });
  const theirs = etcd && (await changesOfEtcd(etcd, data, given.count('changes')));
  const beside = theirs === undefined ? [] : besideEtcd(changes.slice(0, -1), theirs);
  const targets = [...targetsOf(changes, data), ...beside];
  reportTargets({ targets, figures: changes }, given.isJson);
});

async function changesOfEtcd(
  etcd: MeasuredSystem,
  data: Data,
  count: number,
): Promise<readonly Change[]> {
  return await withSystem(etcd, 3, async ({ address }, directory) => {
    const members = new EtcdMembers(address, directory);
    await members.fill(data.keys, data.valueBytes);
    const load = { directory, etcdAddress: address, ...data };
    const { result, writes } = await whileWriting(load, async () => {
      const commands: Command[] = [];
      for (let i = 0; i < count; i++) {
        await sleep(WARM_UP_MS);
        const { startedMs, changedMs } = await members.replaceFollower();
        say(`etcd: replaced after ${((changedMs - startedMs) / 1_000).toFixed(1)} s`);
        const before = { fromMs: startedMs - BASELINE_MS, toMs: startedMs };
        const during = { fromMs: startedMs, toMs: nowMs() };
        commands.push({ replaced: 'random', before, during, changedMs });
      }
      await sleep(AROUND_CHANGE_MS);
      return commands;
    }).finally(() => members.stop());
    return result.map((command) => changeOf(command, writes));
  });
}

/** omnikv must be ahead of etcd in each of these, measured in the same run. */
function besideEtcd(ours: readonly Change[], theirs: readonly Change[]): readonly Target[] {
  const rows = [
    ['pause at a change, ms', 'pauseMs', '<'],
    ['longest time without a write, ms', 'longestSilenceMs', '<'],
    ['from typing to voting, ms', 'joinMs', '<'],
    ['writes a second', 'perSecondBefore', '>'],
  ] as const;
  return rows.map(([what, field, relation]) => {
    const medianOf = (changes: readonly Change[]) => median(changes.map((each) => each[field]));
    const [our, their] = [medianOf(ours), medianOf(theirs)];
    return {
      what: `beside etcd, medians: ${what}`,
      measured: `${our.toFixed(0)} to ${their.toFixed(0)}: ${(our / their).toFixed(2)} ×`,
      target: `${relation} 1 ×`,
      holds: relation === '<' ? our < their : our > their,
    };
  });
}

function targetsOf(changes: readonly Change[], { keys, valueBytes }: Data): readonly Target[] {
  const all = (field: Exclude<keyof Change, 'replaced'>) => changes.map((change) => change[field]);
  const ms = (value: number): string => `${value.toFixed(0)} ms`;
  const share = median(all('rateShare'));
  const joinMs = median(all('joinMs').slice(0, -1));
  return [
    figure('pause of writes at a change, median', ms(median(all('pauseMs')))),
    figure('the longest of them', ms(Math.max(...all('pauseMs')))),
    figure('the same where nothing changes, median', ms(median(all('usualPauseMs')))),
    figure(
      'longest time without a write during a command',
      ms(Math.max(...all('longestSilenceMs'))),
    ),
    {
      what: 'writes during a command, of those before',
      measured: `${share.toFixed(2)} ×`,
      target: `≥ ${MIN_RATE_SHARE} ×`,
      holds: share >= MIN_RATE_SHARE,
    },
    figure(
      'the same while a majority is replaced',
      `${(changes.at(-1)?.rateShare ?? 0).toFixed(2)} ×`,
    ),
    figure(
      `from typing to voting, ${keys.toLocaleString('en')} values of ${valueBytes} bytes`,
      `${(joinMs / 1_000).toFixed(1)} s`,
    ),
    figure('writes a second where nothing changes', median(all('perSecondBefore')).toFixed(0)),
  ];
}
