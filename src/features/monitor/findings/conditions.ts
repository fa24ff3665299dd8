/**
 * Every condition that omnikv tells its operator about, in the order in which it does so. This is the
 * only place that decides how serious a condition is. The ids are part of the JSON output.
 */

import * as archives from './readings/archives.ts';
import * as authority from './readings/authority.ts';
import * as gateways from './readings/gateways.ts';
import * as leadership from './readings/leadership.ts';
import * as links from './readings/links.ts';
import * as members from './readings/members.ts';
import * as reports from './readings/node-reports.ts';
import * as placement from './readings/placement.ts';
import type { Reading } from './readings/reading.ts';
import * as resources from './readings/resources.ts';

/**
 * A `note` leaves the cluster "all well". A `warning` needs attention. `critical` means that requests
 * fail or data is in danger now.
 */
export type Severity = 'note' | 'warning' | 'critical';

/**
 * How a condition bears on the quorum, if it does:
 * - `outage`: no node leads with a quorum.
 * - `noWrites`: a node leads, but nothing can be stored.
 * - `absence`: a member or a link is missing.
 * - `sickness`: a member takes part, but works badly.
 */
export type Impact = 'outage' | 'noWrites' | 'absence' | 'sickness';

/** The alerts of deploy/alerts.yaml that cover a condition, or the reason why none does. */
type Alerts = readonly [string, ...string[]] | { readonly none: string };

export interface Condition {
  readonly severity: Severity;
  readonly impact?: Impact;
  readonly read: Reading;
  readonly alerts: Alerts;
}

const INJECTED = { none: 'An admin has injected the fault.' };
const BY_ADMIN = { none: 'An admin has begun this, and it does no harm while it lasts.' };
const HOST_ONLY = { none: "Only a command on the node's host can see it, so there is no metric." };
const SETUP = { none: 'Only an admin who changes the set-up causes it, and status then shows it.' };
const ROTATION = {
  none: 'An admin drives each step of a rotation, and serving never waits for one.',
};

// prettier-ignore
export const CONDITIONS = {
  stopped:               { severity: 'critical', impact: 'outage',   read: leadership.stopped,      alerts: ['OmnikvClusterDown'] },
  noQuorum:              { severity: 'critical', impact: 'outage',   read: leadership.noQuorum,     alerts: ['OmnikvNoLeader'] },
  electing:              { severity: 'critical', impact: 'outage',   read: leadership.electing,     alerts: ['OmnikvNoLeader'] },
  statesDiffer:          { severity: 'critical', impact: 'sickness', read: members.statesDiffer,    alerts: ['OmnikvStatesDiffer'] },
  logsDiffer:            { severity: 'critical', impact: 'sickness', read: reports.logsDiffer,      alerts: ['OmnikvNodeDown', 'OmnikvNoLeader'] },
  twoClusters:           { severity: 'critical',                     read: reports.twoClusters,     alerts: ['OmnikvTwoClusters'] },
  filesDamaged:          { severity: 'critical', impact: 'sickness', read: reports.filesDamaged,    alerts: ['OmnikvNodeDamaged'] },

  writesRefused:         { severity: 'critical', impact: 'noWrites', read: resources.writesRefused, alerts: ['OmnikvDiskAlmostFull'] },
  diskFull:              { severity: 'critical', impact: 'sickness', read: resources.diskFull,      alerts: ['OmnikvDiskAlmostFull'] },
  diskStalled:           { severity: 'critical', impact: 'sickness', read: resources.symptoms('stalledDisk'), alerts: ['OmnikvDiskStalled'] },
  nodeFrozen:            { severity: 'warning',  impact: 'sickness', read: resources.symptoms('blocked', 'busy'), alerts: ['OmnikvNodeFrozen'] },
  diskSlow:              { severity: 'warning',  impact: 'sickness', read: resources.symptoms('slowDisk'), alerts: ['OmnikvSlowDisk'] },
  cpuStarved:            { severity: 'warning',  impact: 'sickness', read: resources.symptoms('starved'), alerts: ['OmnikvCpuStarved'] },
  writesWait:            { severity: 'critical', impact: 'noWrites', read: resources.writesWait,    alerts: ['OmnikvDiskStalled'] },

  oldLeader:             { severity: 'warning',  impact: 'absence',  read: links.oldLeader,         alerts: ['OmnikvLinkDown'] },
  nodeCutOff:            { severity: 'warning',  impact: 'absence',  read: links.cutOff,            alerts: ['OmnikvLinkDown'] },
  nodeRelays:            { severity: 'warning',  impact: 'absence',  read: links.relayed,           alerts: ['OmnikvLinkDown'] },
  leaderUnheard:         { severity: 'warning',  impact: 'absence',  read: links.unheard,           alerts: ['OmnikvLinkDown'] },
  nodeDied:              { severity: 'note',     impact: 'sickness', read: members.died,            alerts: ['OmnikvNodeDown'] },
  nodeDown:              { severity: 'warning',  impact: 'absence',  read: members.down,            alerts: ['OmnikvNodeDown'] },
  nodePaused:            { severity: 'warning',  impact: 'absence',  read: members.paused,          alerts: ['OmnikvNodeDown', 'OmnikvNodeFrozen'] },
  nodeStarting:          { severity: 'warning',  impact: 'absence',  read: members.starting,        alerts: ['OmnikvNodeDown'] },
  foreignProcess:        { severity: 'warning',  impact: 'absence',  read: members.foreignProcess,  alerts: HOST_ONLY },
  nodeUnreachable:       { severity: 'warning',  impact: 'absence',  read: members.unreachable,     alerts: ['OmnikvNodeDown', 'OmnikvLinkDown'] },
  nodeUnsupported:       { severity: 'warning',  impact: 'absence',  read: members.unsupported,     alerts: ['OmnikvLinkDown'] },
  nodeSilent:            { severity: 'warning',  impact: 'absence',  read: members.silent,          alerts: ['OmnikvNodeDown'] },
  dataGone:              { severity: 'warning',  impact: 'absence',  read: members.dataGone,        alerts: ['OmnikvNodeDown'] },
  nodeDamaged:           { severity: 'critical',                     read: reports.damaged,         alerts: ['OmnikvNodeDamaged'] },
  nodeBehind:            { severity: 'warning',  impact: 'absence',  read: members.behind,          alerts: ['OmnikvFollowerFallsBehind'] },
  nodeCatchingUp:        { severity: 'warning',                      read: members.catchingUp,      alerts: ['OmnikvNodeNotReady'] },
  linkCut:               { severity: 'warning',  impact: 'absence',  read: links.cut,               alerts: ['OmnikvLinkDown'] },
  linkDown:              { severity: 'warning',  impact: 'absence',  read: links.down,              alerts: ['OmnikvLinkDown'] },
  linkFaulty:            { severity: 'warning',  impact: 'absence',  read: links.faulty,            alerts: INJECTED },
  diskFaultInjected:     { severity: 'warning',  impact: 'sickness', read: resources.diskFaultInjected, alerts: INJECTED },
  notListening:          { severity: 'warning',                      read: reports.notListening,    alerts: ['OmnikvNodeNotReady'] },

  quotaUsedUp:           { severity: 'critical', read: resources.quota('usedUp'),        alerts: ['OmnikvQuotaUsedUp'] },
  quotaAlmostUsed:       { severity: 'warning',  read: resources.quota('almostUsed'),    alerts: ['OmnikvQuotaAlmostUsed'] },
  memoryFull:            { severity: 'critical', read: reports.memoryFull,               alerts: ['OmnikvMemoryFull'] },
  memoryLow:             { severity: 'warning',  read: reports.memoryLow,                alerts: ['OmnikvMemoryAlmostUsed'] },
  diskLow:               { severity: 'warning',  read: resources.diskLow,                alerts: ['OmnikvDiskAlmostFull'] },
  filesDeleted:          { severity: 'warning',  read: reports.filesDeleted,             alerts: { none: 'The node writes the files again at once.' } },
  filesRewritten:        { severity: 'warning',  read: reports.filesRewritten,           alerts: { none: 'The node has repaired the damage, and has lost nothing.' } },
  snapshotDamaged:       { severity: 'critical', read: reports.snapshotDamaged,          alerts: ['OmnikvNodeDamaged'] },
  snapshotRewritten:     { severity: 'warning',  read: reports.snapshotRewritten,        alerts: { none: 'The node has repaired the damage, and has lost nothing.' } },
  nodeReplacedItself:    { severity: 'warning',  read: reports.replacedItself,           alerts: ['OmnikvNodeReplacedItself'] },
  installationGone:      { severity: 'warning',  read: reports.installationGone,         alerts: { none: 'The node keeps serving, and a gateway that stays down has an alert of its own.' } },
  assertionFailed:       { severity: 'warning',  read: reports.assertionFailed,          alerts: ['OmnikvAssertionFailed'] },
  nodeWarning:           { severity: 'warning',  read: reports.otherWarnings,            alerts: { none: 'The condition behind the sentence is unknown, and may have an alert of its own.' } },

  archiverDown:          { severity: 'warning',  read: archives.archiverDown,            alerts: ['OmnikvArchiverDown'] },
  archiveMissing:        { severity: 'warning',  read: archives.problem('missing'),      alerts: ['OmnikvArchiveMissing'] },
  archiveBehind:         { severity: 'warning',  read: archives.problem('behind'),       alerts: ['OmnikvArchiveBehind'] },
  archiveFailing:        { severity: 'warning',  read: archives.problem('failing'),      alerts: ['OmnikvArchiveFailing'] },
  archiveUnknown:        { severity: 'warning',  read: archives.problem('unknown'),      alerts: ['OmnikvNoLeader'] },
  archiveOutdated:       { severity: 'note',     read: archives.outdatedArchives,        alerts: { none: 'It only takes up space.' } },
  // Only a restart of the nodes resets this count, so a warning would outlast the archiver that failed.
  archiverAssertionFailed: { severity: 'note',   read: archives.assertionFailed,         alerts: ['OmnikvAssertionFailed'] },

  gatewayNotReady:       { severity: 'warning',  read: gateways.notReady,                alerts: ['OmnikvRedisGatewayNotReady', 'OmnikvRedisUnavailable'] },
  gatewayMissing:        { severity: 'critical', read: gateways.missing,                 alerts: ['OmnikvRedisUnavailable'] },
  queuesStuck:           { severity: 'critical', read: gateways.queuesStuck,             alerts: ['OmnikvQueueStuck'] },
  gatewayRejectsClients: { severity: 'critical', read: gateways.rejectsClients,          alerts: ['OmnikvRedisRejectsClients'] },
  gatewayAlmostFull:     { severity: 'warning',  read: gateways.connectionsAlmostUsed,   alerts: ['OmnikvRedisConnectionsAlmostUsed'] },
  certificateExpired:    { severity: 'critical', read: gateways.certificate('expired'),  alerts: ['OmnikvRedisCertificateExpired'] },
  certificateExpiring:   { severity: 'warning',  read: gateways.certificate('expiring'), alerts: ['OmnikvRedisCertificateExpires'] },
  gatewayAssertionFailed: { severity: 'warning', read: gateways.assertionFailed,         alerts: ['OmnikvAssertionFailed'] },
  clientLockedOut:       { severity: 'warning',  read: reports.lockedOut,                alerts: ['OmnikvClientLockedOut'] },

  formerHostHasKey:      { severity: 'warning',  read: authority.formerHostHasKey,       alerts: ['OmnikvFormerHostHasKey'] },
  rotationStuck:         { severity: 'warning',  read: authority.rotationStuck,          alerts: ROTATION },
  rotationOverdue:       { severity: 'warning',  read: authority.rotationOverdue,        alerts: ROTATION },
  zoneRisksWrites:       { severity: 'warning',  read: placement.zoneRisksWrites,        alerts: ['OmnikvZoneLossRisksWrites'] },
  zonesDifferInCase:     { severity: 'warning',  read: placement.zonesDifferInCase,      alerts: SETUP },
  leaderZoneEmpty:       { severity: 'warning',  read: placement.leaderZoneEmpty,        alerts: SETUP },
  configInvalid:         { severity: 'warning',  read: members.configInvalid,            alerts: HOST_ONLY },
  noFaultTolerance:      { severity: 'warning',  read: members.noFaultTolerance,         alerts: SETUP },

  nodeOutdated:          { severity: 'note',     read: members.outdated,                 alerts: ['OmnikvNoLeader'] },
  nodeProblem:           { severity: 'note',     read: members.problem,                  alerts: { none: 'It says why this command got no answer, or that a file on this host is invalid.' } },
  nodeJoining:           { severity: 'note',     read: members.joining,                  alerts: ['OmnikvNodeNotReady'] },
  nodeRemoved:           { severity: 'note',     read: members.removed,                  alerts: BY_ADMIN },
  configChanged:         { severity: 'note',     read: members.configChanged,            alerts: HOST_ONLY },
  dataOpenToAll:         { severity: 'note',     read: members.dataOpenToAll,            alerts: HOST_ONLY },
  faultNotApplied:       { severity: 'note',     read: links.faultNotApplied,            alerts: INJECTED },
  preferredNotLeading:   { severity: 'note',     read: placement.preferredNotLeading,    alerts: { none: 'Any leader serves, and a preference only shortens the way to it.' } },
  rotationOpen:          { severity: 'note',     read: authority.rotationOpen,           alerts: ROTATION },
  replacedKeys:          { severity: 'note',     read: resources.replacedKeys,           alerts: BY_ADMIN },
} as const satisfies Readonly<Record<string, Condition>>;

export type FindingId = keyof typeof CONDITIONS;
