/** The table of conditions, and what `status`, `why`, `top` and the dashboard make of its findings. */

import { readFileSync } from 'node:fs';

import { describe, expect, it } from 'vitest';

import { healthError } from '../../../../src/features/monitor/cli/render-status.ts';
import { renderWhy } from '../../../../src/features/monitor/cli/render-why.ts';
import { partsOf, renderAll } from '../../../../src/core/base/advice/index.ts';
import { warningOf, type NodeCondition } from '../../../../src/core/store/wire/node-conditions.ts';
import {
  CONDITIONS,
  type Condition,
} from '../../../../src/features/monitor/findings/conditions.ts';
import { explainStatus } from '../../../../src/features/monitor/why/explain-cluster.ts';
import { findingsOf } from '../../../../src/features/monitor/findings/findings.ts';
import { sentenceOn, statusToJson } from '../../../../src/features/monitor/findings/status-json.ts';
import type { ClusterStatus, ManagedCluster } from '../../../../src/core/admin/index.ts';
import { fullOverviewOf } from '../../../../src/features/monitor/findings/readings/full-overview.ts';
import { describeAnswers } from '../../../../src/core/admin/status/cluster-status.ts';
import { StatusUpdates } from '../../../../src/features/monitor/events/status-updates.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { healthOf } from '../../../../src/lab/page/draw/health.ts';
import {
  allSay,
  DAY_MS,
  EXAMPLES,
  inZones,
  thirdIs,
  three,
  withGateway,
  withStore,
} from '../../../support/finding-examples.ts';
import { labStatus } from '../../../support/lab-status.ts';

const idsOf = (status: ClusterStatus) => findingsOf(status).map(({ id }) => id);

function badgeOf(status: ClusterStatus): string {
  const updates = new StatusUpdates({
    startedAtEpochMs: 0,
    readPast: () => ({ nowEpochMs: 0, events: [] }),
  });
  return healthOf({
    ...updates.next({ status, overview: fullOverviewOf(status), atMs: 0 }),
    writers: [],
  });
}

describe('the table of conditions', () => {
  /** A status describes one moment, so it cannot show these. */
  const ALERTS_OVER_TIME = [
    'OmnikvArchiveGap',
    'OmnikvBackupOld',
    'OmnikvFlushed',
    'OmnikvFrequentLeaderChanges',
    'OmnikvQueueFailing',
    'OmnikvQueueNotMoving',
    'OmnikvQueueWithoutWorker',
    'OmnikvRedisGatewayRestarts',
    'OmnikvRedisLoginsFail',
  ];

  const rules = readFileSync(new URL('../../../../deploy/alerts.yaml', import.meta.url), 'utf8');

  it('gives every critical finding a critical alert', () => {
    const paging = Array.from(rules.matchAll(/- alert: (\w+).*?severity: (\w+)/gs)).flatMap(
      ([, name, severity]) => (severity === 'critical' ? name! : []),
    );
    const silent = Object.entries<Condition>(CONDITIONS).filter(
      ([, { severity, alerts }]) =>
        severity === 'critical' &&
        ('none' in alerts || !alerts.some((name) => paging.includes(name))),
    );
    expect(silent.map(([id]) => id)).toEqual([]);
  });

  it('names every alert that is not about a span of time, and no other', () => {
    const defined = Array.from(rules.matchAll(/- alert: (\w+)/g), ([, name]) => name!);
    const named = Object.values<Condition>(CONDITIONS).flatMap(({ alerts }) =>
      'none' in alerts ? [] : alerts,
    );
    expect([...new Set(named), ...ALERTS_OVER_TIME].sort()).toEqual(defined.sort());
  });

  it('finds nothing in a healthy cluster', () => {
    expect(findingsOf(three())).toEqual([]);
    expect(findingsOf(withStore({ usedBytes: 799 }))).toEqual([]);
    expect(findingsOf(withGateway({ clientCount: 80 }))).toEqual([]);
    expect(findingsOf(inZones(['a', 'b', 'c'], {}, 'b'))).toEqual([]);
  });
});

describe.each(Object.entries(EXAMPLES))('a cluster with the condition %s', (id, status) => {
  const findings = findingsOf(status);
  const finding = findings.find((each) => each.id === id)!;

  it('gets the same verdict from the summary, the JSON, why and the badge', () => {
    const isWell = findings.every(({ severity }) => severity === 'note');
    const { sentence, severity, details, impact } = finding;
    expect(sentenceOn(status).startsWith('all well')).toBe(isWell);
    expect(badgeOf(status) === 'serving').toBe(isWell);
    expect(statusToJson(status).findings).toContainEqual(
      expect.objectContaining({ id, severity, sentence }),
    );
    if (status.leader !== undefined && severity !== 'note')
      expect(sentenceOn(status)).toContain(sentence);
    if (impact !== 'outage')
      expect(renderWhy(explainStatus(status))).toContain(details[0] ?? sentence);
  });

  it('names commands only as actions', () => {
    const prose = finding.actions.flatMap(partsOf).filter((part) => typeof part === 'string');
    for (const text of [finding.sentence, ...prose]) expect(text).not.toMatch(/omnikv [a-z]/);
  });
});

describe('healthy nodes', () => {
  const exitOf = (status: ClusterStatus) => [
    statusToJson(status).health,
    healthError(status, findingsOf(status), undefined)?.exit ?? 0,
  ];
  const expecting = { expectsGateway: true, reportedGateways: [], uptimeMs: DAY_MS } as const;
  const stopped = {
    id: 'a',
    credential: 'a',
    host: 'app',
    ageMs: 0,
    isStopped: true,
    report: undefined,
  };
  const { report } = withGateway({}).nodes[0]!.status!.redis!;
  const killed = { ...stopped, isStopped: false };
  const serving = { ...killed, id: 'b', report };

  it.each([
    ['a gateway of the nodes', EXAMPLES.gatewayNotReady],
    ['the last gateway', allSay({ ...expecting, reportedGateways: [stopped] })],
    [
      'the last gateway, whose host was killed',
      allSay({ ...expecting, reportedGateways: [killed] }),
    ],
    [
      'a gateway of the nodes, while another one serves',
      allSay({ ...expecting, redis: { id: 'g' }, reportedGateways: [serving] }),
    ],
    ['the gateway of this directory', { ...three(), isOwnGatewayDown: true }],
    ['the archiver', EXAMPLES.archiverDown],
  ])('are degraded without %s', (_, status) => {
    expect(exitOf(status)).toEqual(['degraded', 3]);
  });

  it.each([
    ['another gateway serves', { reportedGateways: [stopped, serving] }],
    ['one serves after the host of another was killed', { reportedGateways: [killed, serving] }],
    ['the nodes have just started', { uptimeMs: 1_000 }],
    ['the credential is shown no gateways', { reportedGateways: undefined }],
  ])('miss no gateway if %s', (_, fields) => {
    expect(exitOf(allSay({ ...expecting, ...fields }))).toEqual(['healthy', 0]);
  });
});

describe('"all well"', () => {
  /** Lets the real collector derive `health` from the answers of a made-up cluster. */
  async function collected(lab: ClusterStatus, hasNetwork: boolean): Promise<ClusterStatus> {
    const pids = lab.nodes.map(({ pid }) => pid);
    const cluster = {
      pids,
      network: { isEnabled: hasNetwork, remotePids: [], addressOf: () => undefined },
      detailsOf: ({ pid }: { pid: number }) => Promise.resolve(lab.nodes[pid - 1]),
      storedMembership: () => Promise.resolve({ members: pids, ...lab.quorum }),
    } as unknown as ManagedCluster;
    const answers = lab.nodes.map((node) => ({ ...node, process: { kind: node.state } }));
    return await describeAnswers(cluster, answers);
  }

  it('never stands beside a non-zero exit status, whose error names a cause and a next step', async () => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= 400; seed++) {
      const random = new Prng(seed);
      const pids = [1, 2, 3, 4, 5].slice(0, random.pick([1, 3, 5]));
      const links = pids.flatMap((a) => pids.filter((b) => b !== a).map((b) => `${a}>${b}`));
      const some = <Item>(items: readonly Item[], chance = 0.04) =>
        items.filter(() => random.chance(chance));
      const stall = { symptoms: [{ kind: 'stalledDisk', durationMs: 9_000 }] } as const;
      const lab = labStatus({
        nodes: pids.length,
        leader: 1,
        down: some(pids),
        paused: some(pids),
        silent: some(pids),
        full: some(pids),
        cut: some(links, 0.02),
        lost: some(links),
        says: Object.fromEntries(some(pids).map((pid) => [pid, stall])),
      });
      const status = await collected(lab, random.chance(0.5));
      const error = healthError(status, findingsOf(status), undefined);
      seen.add(status.health);
      if (error === undefined) continue;
      expect(sentenceOn(status), `seed ${seed}`).not.toContain('all well');
      expect(error.message, `seed ${seed}`).toContain('; ');
      expect(error.suggestions, `seed ${seed}`).not.toEqual([]);
    }
    expect([...seen].sort()).toEqual(['degraded', 'healthy', 'noQuorum']);
  });

  it('is not said if two followers miss the heartbeats of each other', async () => {
    const links = (other: number) => ({
      links: {
        1: { state: 'connected', isHeard: true },
        [other]: { state: 'connected', isHeard: false },
      } as const,
    });
    const status = await collected(three({ says: { 2: links(3), 3: links(2) } }), true);
    expect(status.health).toBe('degraded');
    expect(sentenceOn(status)).toContain('link 2-3 is down');
  });
});

describe('a finding disappears with its cause', () => {
  it('for a quota that is raised, or whose keys can be evicted', () => {
    expect(idsOf(withStore({ usedBytes: 1_000 }))).toEqual(['quotaUsedUp']);
    expect(idsOf(withStore({ usedBytes: 999 }))).toEqual(['quotaAlmostUsed']);
    expect(idsOf(withStore({ usedBytes: 1_000, quotaBytes: 2_000 }))).toEqual([]);
    expect(idsOf(withStore({ usedBytes: 1_000, quotaBytes: null }))).toEqual([]);
    expect(idsOf(withStore({ usedBytes: 1_000, evictableBytes: 900 }))).toEqual([]);
  });

  it('for a gateway whose clients leave, although its count of rejections stays', () => {
    const at = (clientCount: number) =>
      idsOf(withGateway({ clientCount, rejectedConnectionCount: 7 }));
    expect([100, 99, 80].map(at)).toEqual([['gatewayRejectsClients'], ['gatewayAlmostFull'], []]);
  });

  it('for the key of a restored cluster, once a rotation has finished', () => {
    const inherited = { formerKeyHolders: [], isInherited: true } as const;
    const rotation = { startedAtMs: 0, formerKeyHolders: [] };
    const adviceOf = (status: ClusterStatus) => renderAll(findingsOf(status)[0]!.actions);
    expect(adviceOf(allSay({ authority: inherited }))).toEqual([
      'to retire it: omnikv authority replace --save DIR',
    ]);
    expect(adviceOf(allSay({ authority: { ...inherited, rotation } }))).toEqual([
      'to retire it: finish the open rotation',
    ]);
    const lagging = { isLoading: false, appliedIdx: 1, authority: inherited };
    expect(idsOf(three({ says: { 1: { isLoading: false }, 2: lagging } }))).toEqual([]);
  });

  it('for a host that left during a rotation, only after a second one', () => {
    const authority = {
      formerKeyHolders: [4],
      rotation: { startedAtMs: 0, formerKeyHolders: [4] },
    };
    expect(findingsOf(allSay({ authority }))[0]).toMatchObject({
      nodes: [4],
      actions: ['finish this rotation, and then rotate again'],
    });
  });

  it('for zones that are spelt alike, whose real risk then shows', () => {
    const status = inZones(['us-east-1a', 'us-east-1b', 'US-EAST-1A']);
    expect(findingsOf(status)).toMatchObject([
      { nodes: [1, 3], sentence: expect.stringContaining('can lose acknowledged writes') },
    ]);
    expect(fullOverviewOf(status).zones?.summary).toMatch(
      /nothing, if US-EAST-1A and us-east-1a are different places$/,
    );
    expect(idsOf(inZones(['us-east-1a', 'us-east-1b', 'us-east-1a']))).toEqual(['zoneRisksWrites']);
  });

  it('for a preferred zone that has a member, or may have one that is down', () => {
    expect(idsOf(inZones(['fra', 'ams', 'par'], {}, 'FRA'))).toEqual(['leaderZoneEmpty']);
    expect(idsOf(allSay({ leaderZone: 'fra' }))).toEqual(['leaderZoneEmpty']);
    expect(idsOf(inZones(['ams', 'par', 'fra'], { down: [3] }, 'fra'))).toEqual(['nodeDown']);
    expect(idsOf(allSay({ leaderZone: 'fra' }, { down: [3] }))).toEqual(['nodeDown']);
  });
});

it('a node with a damaged log does not count as a spare', () => {
  const conditions: NodeCondition[] = [{ kind: 'filesDamaged', files: ['1.seg'] }];
  expect(sentenceOn(three({ says: { 2: { conditions } } }))).toContain('may not survive');
});

describe('the advice for damaged logs', () => {
  const damaged = { conditions: [{ kind: 'filesDamaged', files: ['1.seg'] }] } as const;
  const adviceFor = (status: ClusterStatus) =>
    renderAll(findingsOf(status).find(({ id }) => id === 'filesDamaged')!.actions);

  it('is the replacement if a leader stores writes without that node', () => {
    const status = three({ says: { 2: damaged } });
    expect(adviceFor(status).join()).toMatch(
      /^The other nodes have every write.*member replace 2$/,
    );
    expect(sentenceOn(status)).not.toContain('writes wait');
  });

  it('begins with a backup, and the summary says that writes wait, if too few nodes store', () => {
    const status = three({ says: { 2: damaged, 3: damaged } });
    expect(adviceFor(status)[0]).toContain('backup saved.omnikv');
    expect(adviceFor(status).at(-1)).toMatch(/restore saved.omnikv --force$/);
    expect(sentenceOn(status)).toContain('writes wait');
  });
});

describe('the warnings of a node', () => {
  const known: NodeCondition = { kind: 'snapshotDamaged', reason: 'a checksum' };

  it('are shown as they come only for the conditions that this release does not know', () => {
    const conditions = [{ kind: 'later' } as unknown as NodeCondition, known];
    const warnings = ['something new', warningOf(known)];
    expect(findingsOf(three({ says: { 2: { conditions, warnings } } }))).toMatchObject([
      { id: 'snapshotDamaged' },
      { id: 'nodeWarning', details: ['node 2: something new'] },
    ]);
  });

  it('name a client that all nodes reject once, and advise no invitation if it follows a restore', () => {
    const lockout = {
      kind: 'lockedOut',
      caller: 'shop',
      reason: 'another cluster',
      cause: 'restored',
    } as const;
    const [finding] = findingsOf(allSay({ conditions: [lockout] }));
    expect(finding).toMatchObject({
      sentence: 'a client is locked out',
      details: ['nodes 1, 2 and 3: shop is locked out: another cluster'],
    });
    expect(renderAll(finding!.actions)).toEqual([expect.not.stringMatching(/invite|Stop/)]);
  });
});

it('advises nothing but the remedies of its retirement on the host of a retired node', () => {
  const failure = { code: 'OMNIKV_CLUSTER_REPLACED', message: 'retired', suggestions: ['Join.'] };
  const status = thirdIs({ failure } as never, three({ leader: undefined, down: [2, 3] }));
  const findings = findingsOf(status);
  expect(findings.map(({ id }) => id)).toContain('noQuorum');
  expect(healthError(status, findings, undefined)?.suggestions).toEqual(['Join.']);
});
