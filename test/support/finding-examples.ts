/** For every condition, a cluster that has it. Each differs from a healthy cluster only by its cause. */

import { recoverNodes } from '../../src/core/base/advice/index.ts';
import type { NodeCondition } from '../../src/core/store/wire/node-conditions.ts';
import type {
  ArchiveStatus,
  GatewayReport,
  NodeStatus,
  StoreStatus,
} from '../../src/core/store/wire/node-status.ts';
import { CUT } from '../../src/core/store/wire/link-fault.ts';
import type { FindingId } from '../../src/features/monitor/findings/conditions.ts';
import type { ClusterStatus, NodeView } from '../../src/core/admin/index.ts';
import { labStatus, type Lab } from './lab-status.ts';

export const DAY_MS = 86_400_000;

export function three(lab: Partial<Lab> = {}): ClusterStatus {
  return labStatus({ nodes: 3, leader: 1, ...lab });
}

/** A healthy cluster whose nodes all report these fields. */
export function allSay(fields: Partial<NodeStatus>, lab: Partial<Lab> = {}): ClusterStatus {
  const says = { isLoading: false, ...fields };
  return three({ says: { 1: says, 2: says, 3: says }, ...lab });
}

export function thirdIs(view: Partial<NodeView>, status = three()): ClusterStatus {
  return { ...status, nodes: status.nodes.with(2, { ...status.nodes[2]!, ...view }) };
}

export function withStore(store: Partial<StoreStatus>): ClusterStatus {
  const counts = { level: 7, keyCount: 1, expiringKeyCount: 0, ticketCount: 0, longPollCount: 0 };
  return allSay({ store: { ...counts, usedBytes: 0, quotaBytes: 1_000, ...store } });
}

export function withGateway(figures: Partial<GatewayReport>): ClusterStatus {
  const idle = { state: 'ready', atEpochMs: 0, clientCount: 0, maxClientCount: 100 };
  const report = { ...idle, rejectedConnectionCount: 0, ...figures } as GatewayReport;
  return allSay({ redis: { id: 'g', report } });
}

export function inZones(zones: readonly string[], lab: Partial<Lab> = {}, leaderZone?: string) {
  const says = Object.fromEntries(zones.map((zone, at) => [at + 1, { zone, leaderZone }]));
  return three({ nodes: zones.length, says, ...lab });
}

function archive(fields: Partial<ArchiveStatus>): Pick<NodeStatus, 'archive'> {
  const times = { ageMs: 0, reportAgeMs: 0, windowStartMs: 0 };
  return {
    archive: { isInherited: false, ...times, gapCount: 0, error: null, keptBytes: 0, ...fields },
  };
}

const second = (fields: Partial<NodeStatus>) => three({ says: { 2: fields } });
const reports = (condition: NodeCondition) => second({ conditions: [condition] });
const sick = (kind: 'slowDisk' | 'stalledDisk' | 'starved') => ({
  symptoms: [{ kind, durationMs: 9_000 }],
});
const absent = (state: NodeView['state']) => thirdIs({ state }, three({ down: [3] }));
const MEMORY = { name: 'heap', usedBytes: 9e8, budgetBytes: 1e9, heapSetting: 'A=B' } as const;
const ALONE = { leader: undefined, down: [1, 2] };
const NO_QUORUM = { withoutQuorum: { forMs: 5_000, isSinceStart: false } };
const ROTATING = { formerKeyHolders: [], rotation: { startedAtMs: 0, formerKeyHolders: [] } };

export const EXAMPLES: Readonly<Record<FindingId, ClusterStatus>> = {
  stopped: three({ down: [1, 2, 3] }),
  noQuorum: three(ALONE),
  electing: three({ leader: undefined }),
  statesDiffer: { ...three(), difference: { appliedIdx: 9, groups: [[1, 2], [3]] } },
  logsDiffer: reports({ kind: 'logsDiffer', peers: [3] }),
  twoClusters: reports({
    kind: 'rival',
    relation: 'successor',
    ownId: 'old',
    clusterId: 'new',
    address: 'db3:1',
  }),
  writesRefused: three({ full: [1] }),
  diskFull: three({ full: [2] }),
  diskStalled: second(sick('stalledDisk')),
  nodeFrozen: thirdIs(
    { unresponsive: { forMs: 5_000, isRunnable: true, isStarved: true } },
    three({ silent: [3] }),
  ),
  diskSlow: second(sick('slowDisk')),
  cpuStarved: second(sick('starved')),
  writesWait: allSay(sick('stalledDisk')),
  oldLeader: three({ n: 5, oldLeaders: { 2: 4 }, lost: ['1-2', '2-3'] }),
  nodeCutOff: three({ lost: ['1-3', '2-3'] }),
  nodeRelays: three({ lost: ['1-3'], relays: { 3: 2 } }),
  leaderUnheard: three({ lost: ['1-3'] }),
  nodeDied: thirdIs(
    {
      failure: {
        code: 'OMNIKV_NODE_EXITED',
        message: 'it crashed',
        suggestions: [recoverNodes(3)],
      },
    },
    three({ down: [3] }),
  ),
  nodeDown: three({ down: [3] }),
  nodePaused: three({ paused: [3] }),
  nodeStarting: absent('starting'),
  foreignProcess: absent('stale'),
  nodeUnreachable: absent('unreachable'),
  nodeUnsupported: thirdIs({ isUnsupported: true }, three({ silent: [3] })),
  nodeSilent: three({ silent: [3] }),
  dataGone: three({ down: [3], withoutData: [3] }),
  nodeDamaged: reports({ kind: 'damagedPeer', pid: 3 }),
  nodeBehind: three({ decided: { 1: 20_000, 2: 20_000 } }),
  nodeCatchingUp: second({ fetched: 0.5 }),
  linkCut: three({ cut: ['2-3'] }),
  linkDown: { ...three({ lost: ['2-3'] }), health: 'degraded' },
  linkFaulty: three({ faults: { '2-3': { delayMs: 50 } } }),
  diskFaultInjected: second({ diskFault: { kind: 'delay', delayMs: 50 } }),
  notListening: reports({ kind: 'notListening', reason: 'it waits for its address' }),
  quotaUsedUp: withStore({ usedBytes: 1_000 }),
  quotaAlmostUsed: withStore({ usedBytes: 800 }),
  memoryFull: reports({ kind: 'memoryFull', ...MEMORY }),
  memoryLow: reports({ kind: 'memoryLow', ...MEMORY }),
  diskLow: second({ disk: { freeBytes: 63e6, reserveBytes: 16e6 } }),
  snapshotDamaged: reports({ kind: 'snapshotDamaged', reason: 'a checksum' }),
  filesDeleted: reports({ kind: 'filesDeleted', obstacle: 'the disk is full' }),
  filesDamaged: reports({ kind: 'filesDamaged', files: ['data/node2/log/1.seg'] }),
  filesRewritten: reports({ kind: 'filesRewritten' }),
  snapshotRewritten: reports({ kind: 'snapshotRewritten', reason: 'a checksum' }),
  nodeReplacedItself: reports({ kind: 'replacedItself', ageMs: 60_000 }),
  installationGone: reports({
    kind: 'installationGone',
    reason: 'omnikv is no longer installed in /srv/releases/41',
  }),
  assertionFailed: reports({ kind: 'assertionFailed', count: 1, rule: 'G7' }),
  nodeWarning: second({ warnings: ['the last snapshot failed'] }),
  archiveMissing: allSay(archive({ isInherited: true, ageMs: null, reportAgeMs: null })),
  archiveBehind: allSay(archive({ ageMs: 90_000, reportAgeMs: 90_000 })),
  archiveFailing: allSay(archive({ error: 'the bucket is full' })),
  archiveUnknown: allSay({ ...archive({}), ...NO_QUORUM }, ALONE),
  archiverDown: {
    ...three(),
    archiver: { location: '/mnt/backups/shop', state: 'down', osPid: null, problem: null },
  },
  archiveOutdated: allSay(
    archive({
      archives: [
        {
          id: '0a1b',
          ageMs: 1_000,
          reportAgeMs: 1_000,
          windowStartMs: 0,
          gapCount: 0,
          error: null,
          isArchiverOlder: false,
          location: { path: 's3://acme-backups/shop/5c0f', host: 'vault', isEncrypted: true },
          outdatedPlaces: ['s3://acme-backups/shop'],
        },
      ],
    }),
  ),
  archiverAssertionFailed: allSay(archive({ assertionFailureCount: 1 })),
  gatewayNotReady: allSay({ redis: { id: 'g' } }),
  gatewayMissing: allSay({ expectsGateway: true, reportedGateways: [], uptimeMs: DAY_MS }),
  queuesStuck: allSay({ stuckQueueCount: 2 }),
  gatewayRejectsClients: withGateway({ clientCount: 100, rejectedConnectionCount: 1 }),
  gatewayAlmostFull: withGateway({ clientCount: 81 }),
  certificateExpired: withGateway({ certificateExpiresAtEpochMs: -1 }),
  certificateExpiring: withGateway({ certificateExpiresAtEpochMs: DAY_MS }),
  gatewayAssertionFailed: withGateway({ assertionFailureCount: 1 }),
  clientLockedOut: reports({
    kind: 'lockedOut',
    caller: 'shop',
    reason: 'revoked',
    cause: 'invalid',
  }),
  formerHostHasKey: allSay({ authority: { formerKeyHolders: [4] } }),
  rotationStuck: second({ authority: { ...ROTATING, problem: 'it cannot write tls/' } }),
  rotationOverdue: { ...allSay({ authority: ROTATING }), atEpochMs: 7 * DAY_MS },
  zoneRisksWrites: inZones(['a', 'a', 'b']),
  zonesDifferInCase: inZones(['a', 'A', 'b']),
  leaderZoneEmpty: inZones(['a', 'b', 'c'], {}, 'd'),
  configInvalid: thirdIs({ isConfigInvalid: true }),
  noFaultTolerance: three({ nodes: 2 }),
  nodeOutdated: allSay(NO_QUORUM, ALONE),
  nodeProblem: thirdIs({ problem: 'config/node3.toml is not valid' }),
  nodeJoining: thirdIs({ standing: 'joining' }),
  nodeRemoved: thirdIs({ standing: 'removed' }),
  configChanged: thirdIs({ isConfigChanged: true }),
  dataOpenToAll: thirdIs({ isDataOpenToAll: true }),
  faultNotApplied: {
    ...three(),
    faults: [{ from: 1, to: 2, fault: CUT, expiresAtEpochMs: undefined }],
  },
  preferredNotLeading: allSay({
    preferredLeader: { pid: 2, state: 'overridden', waitMs: 1, leftMs: null },
  }),
  rotationOpen: { ...allSay({ authority: ROTATING }), atEpochMs: 7 * DAY_MS - 1 },
  replacedKeys: withStore({ replacement: { phase: 'exchanged', keys: 2, sizeBytes: 9 } }),
};
