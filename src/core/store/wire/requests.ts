/**
 * The table of request kinds: how each is encoded, routed, relayed and dispatched, which rights it
 * needs, and whether it is audited.
 *
 * To add a kind, add its body to `ClientRequestBody`. The compiler then asks for its entry here,
 * and for its implementation in the component that the entry names as `handler`.
 */

import { assert } from '../../base/assert.ts';
import type { AuditDetails, AuditEntry } from '../../base/audit.ts';
import type { ByteReader } from '../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../base/codec/byte-writer.ts';
import { DecodeFailure } from '../../base/codec/decode-failure.ts';
import {
  bool,
  list,
  noFields,
  oneOf,
  optional,
  pid,
  record,
  text,
  uint,
  type Field,
} from '../../base/codec/fields.ts';
import { OmnikvError } from '../../base/errors.ts';
import { keyField, readKey, writeKey } from '../kv/model/value-codec.ts';
import { members, readCommand, writeCommand } from '../kv/operations/command-codec.ts';
import {
  MAX_ARCHIVE_ERROR_BYTES,
  MAX_ARCHIVE_ID_BYTES,
  MAX_ARCHIVE_LOCATION_BYTES,
  MAX_REPORTED_HISTORIES,
  MAX_KEY_BYTES,
  MAX_KEYS_PER_READ,
  MAX_PREDECESSORS,
  MAX_SCAN_LIMIT,
} from '../../base/limits.ts';
import type { FlexibleQuorum } from '../../base/membership.ts';
import { utf8ByteLength } from '../../base/text.ts';
import type {
  AnswerBody,
  ArchiveName,
  ArchiveReport,
  BackupKind,
  ClientCommand,
  ClientRequestBody,
  Consistency,
  NewInvitation,
  Reconfiguration,
  ScanRange,
} from './client-messages.ts';
import { auditOfOperation, detailsOfOffer } from './audit-details.ts';
import { connectionsNotice } from './client-traffic.ts';
import { assertionNotice, gatewayNotice } from './gateway-notice-codec.ts';
import { PROTOCOL_VERSIONS, versionOfLevel } from './handshake-codec.ts';
import { ballotText } from './leadership-codec.ts';
import type { ArchiveLocation } from './node-status.ts';
import type { KeySelector } from '../kv/model/change.ts';
import { isClientCommand } from '../kv/operations/command.ts';
import { invitationIdField, offerField } from '../kv/model/access.ts';
import { ALL_DATA, NO_DATA, type Reach, type Role } from '../kv/model/rights.ts';
import type { RowRange } from '../kv/model/scan.ts';
import { EFFECTS_LEVEL, MAX_REDIS_ENTRY_BYTES } from '../kv/model/format-constants.ts';
import { refuse } from '../kv/model/validate.ts';
import { checkBatch } from '../kv/operations/redis.ts';
import { levelOf, reachOf, roleOf } from '../kv/operations/index.ts';

export type RequestKind = ClientRequestBody['kind'];
export type RequestOf<Kind extends RequestKind> = Extract<ClientRequestBody, { kind: Kind }>;

/**
 * The component of a node that serves a request. The replica's `proposer` appends it to the log,
 * the replica's `reader` answers it from the state machine, `longPolls` answers it when the state
 * changes, and `clientService` does everything else.
 */
export type Handler = 'proposer' | 'reader' | 'longPolls' | 'clientService';

export type RequestSpec<Body> = {
  /**
   * The byte that identifies the kind on the wire. 8 is reserved: it precedes the code of a request
   * that may be relayed.
   */
  readonly code: number;
  /** Set for a kind that the lowest protocol version lacks. Such a node would close the connection. */
  readonly sinceVersion?: number;
  /** The node that can answer. `byConsistency` means the leader, unless the read is local. */
  readonly route: 'leader' | 'anyNode' | (Body extends HasConsistency ? 'byConsistency' : never);
  /** The kind of a successful response. */
  readonly reply: AnswerBody['kind'];
  /** The data that the request reads or changes, which a credential's prefix must cover (N23). */
  reachOf(body: Body): Reach;
  /** Writes the fields that follow the code. */
  write(writer: ByteWriter, body: Body): void;
  /** Reads the fields that follow the code. Throws `DecodeFailure`. */
  read(reader: ByteReader): Body;
  /** What the audit line says about the request. Name each field, so that no secret gets in (N54). */
  detailsOf?(body: Body): AuditDetails;
} & Dispatch &
  Authorization;

/**
 * `role` is the least role that may send the request; the operation of a write may need a higher one.
 * `audit` says how often the request gets a line in the audit log. `hourly` is for requests that
 * programs repeat all the time. An admin's request must be audited (N53).
 */
type Authorization =
  | { readonly role: 'admin'; readonly audit: 'always' | 'hourly' }
  | { readonly role: Exclude<Role, 'admin'>; readonly audit: 'always' | 'hourly' | 'never' };

interface HasConsistency {
  readonly consistency: Consistency;
}

/**
 * A node may forward a relayable request for a client that cannot reach the leader (X7). Relayed
 * requests arrive at the replica, so a kind that the client service serves cannot be relayable.
 */
type Dispatch =
  | { readonly handler: Exclude<Handler, 'clientService'>; readonly isRelayable: boolean }
  | { readonly handler: 'clientService'; readonly isRelayable: false };

export type RequestTable = { readonly [Kind in RequestKind]: RequestSpec<RequestOf<Kind>> };

const consistency = oneOf<Consistency>({ linearizable: 1, local: 2 }, 'consistency');

/**
 * A scan bound may be slightly longer than a key, because the successor of the longest key is that
 * key followed by a zero byte.
 */
const MAX_BOUND_BYTES = MAX_KEY_BYTES + 4;

function bound(what: string): Field<string> {
  return {
    write: (writer, text) => {
      const sizeBytes = text.length > MAX_BOUND_BYTES ? text.length : utf8ByteLength(text);
      if (sizeBytes < 0 || sizeBytes > MAX_BOUND_BYTES) {
        throw new OmnikvError(
          'OMNIKV_INVALID_KEY',
          'a prefix or bound must be well-formed Unicode and no longer than a key',
        );
      }
      writer.text(text);
    },
    read: (reader) => reader.text(MAX_BOUND_BYTES, what),
  };
}

const limit: Field<number> = {
  write: (writer, count) => {
    assert(count <= MAX_SCAN_LIMIT, `a scan of ${count}, ${MAX_SCAN_LIMIT} allowed`);
    writer.uint(count);
  },
  read: (reader) => reader.uintUpTo(MAX_SCAN_LIMIT, 'scan limit'),
};

const range = record<ScanRange>({
  prefix: bound('prefix'),
  from: optional(bound('bound')),
  to: optional(bound('bound')),
  limit,
  isReverse: bool,
  isKeysOnly: bool,
});

const reconfiguration = record<Reconfiguration>({
  ends: uint,
  members,
  flexibleQuorum: optional(record<FlexibleQuorum>({ readQuorumSize: uint, writeQuorumSize: uint })),
});

const abandonment = record<Omit<RequestOf<'abandon'>, 'kind'>>({
  ends: uint,
  survivors: members,
  isCheck: bool,
});

const rescue = record<Omit<RequestOf<'agreeToRescue'>, 'kind'>>({
  by: pid,
  takesOver: bool,
  isCheck: bool,
});

const invitation = record<NewInvitation>({
  id: invitationIdField,
  offer: offerField,
  validForMs: uint,
});
const selector = record<KeySelector>({ key: bound('key'), isPrefix: bool });
/** Is added to the byte of `wantsMessages`. */
const EXTENDED_POLL = 2;
/** Is added to the byte of `isShort` if a ballot follows. */
const HAS_BALLOT = 2;
const messagesPiece = record<Omit<RequestOf<'redisMessages'>, 'kind'>>({
  index: uint,
  number: uint,
  offset: uint,
});
const uploadPiece = record<Omit<RequestOf<'redisUpload'>, 'kind'>>({
  id: uint,
  totalBytes: uint,
  offset: uint,
  bytes: {
    write: (writer, bytes) => writer.bytes(bytes),
    read: (reader) => reader.bytes(MAX_REDIS_ENTRY_BYTES, 'piece'),
  },
});
const backupKind = oneOf<BackupKind>({ file: 1 }, 'kind of backup');
const archiveReport = record<ArchiveReport>({
  keepFromIdx: optional(uint),
  ageMs: optional(uint),
  windowStartMs: optional(uint),
  gapCount: uint,
  // A UTF-16 code unit takes up to three bytes.
  error: optional(text(MAX_ARCHIVE_ERROR_BYTES, 'error')),
});
const archiveLocation = record<ArchiveLocation>({
  path: text(MAX_ARCHIVE_LOCATION_BYTES, 'path'),
  host: text(MAX_ARCHIVE_LOCATION_BYTES, 'host'),
  isEncrypted: bool,
});
const archiveId = text(MAX_ARCHIVE_ID_BYTES, 'id');
const archiveName = record<ArchiveName>({
  id: archiveId,
  location: archiveLocation,
  histories: list(archiveId, MAX_REPORTED_HISTORIES),
});
const archivePlaces = list(text(MAX_ARCHIVE_LOCATION_BYTES, 'place'), MAX_PREDECESSORS);
const prefix = bound('prefix');
const rowRange = record<RowRange>({ fromRow: uint, limit, prefix });
const keys = list(keyField, MAX_KEYS_PER_READ);

export const REQUESTS = {
  execute: {
    code: 1,
    route: 'leader',
    isRelayable: true,
    handler: 'proposer',
    reply: 'executed',
    role: 'writer',
    // `auditOf` decides by the operation.
    audit: 'never',
    reachOf: ({ command }) => (command.kind === 'register' ? NO_DATA : reachOf(command.operation)),
    write: (writer, body) => writeCommand(writer, body.command),
    read: (reader) => ({ kind: 'execute', command: readClientCommand(reader) }),
  },
  get: {
    code: 2,
    route: 'byConsistency',
    isRelayable: true,
    handler: 'reader',
    reply: 'value',
    role: 'reader',
    audit: 'never',
    reachOf: ({ key }) => ({ names: [key] }),
    write: (writer, body) => {
      consistency.write(writer, body.consistency);
      writeKey(writer, body.key);
    },
    read: (reader) => ({
      kind: 'get',
      consistency: consistency.read(reader),
      key: readKey(reader),
    }),
  },
  scan: {
    code: 3,
    route: 'byConsistency',
    isRelayable: true,
    handler: 'reader',
    reply: 'items',
    role: 'reader',
    audit: 'never',
    reachOf: (body) => ({ names: [body.range.prefix] }),
    write: (writer, body) => {
      consistency.write(writer, body.consistency);
      range.write(writer, body.range);
    },
    read: (reader) => ({
      kind: 'scan',
      consistency: consistency.read(reader),
      range: range.read(reader),
    }),
  },
  status: {
    code: 4,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'status',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'status' }),
  },
  metrics: {
    code: 20,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'metrics',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'metrics' }),
  },
  ping: {
    code: 5,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'ping' }),
  },
  handOver: {
    code: 6,
    route: 'leader',
    isRelayable: false,
    handler: 'clientService',
    reply: 'handedOver',
    role: 'admin',
    audit: 'always',
    detailsOf: ({ to }) => ({ to }),
    reachOf: () => NO_DATA,
    write: (writer, body) => pid.write(writer, body.to),
    read: (reader) => ({ kind: 'handOver', to: pid.read(reader) }),
  },
  reloadFaults: {
    code: 7,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'faultsReloaded',
    role: 'admin',
    audit: 'always',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'reloadFaults' }),
  },
  snapshot: {
    code: 9,
    route: 'leader',
    isRelayable: false,
    handler: 'reader',
    reply: 'snapshotMade',
    role: 'admin',
    audit: 'always',
    reachOf: () => ALL_DATA,
    write: noFields,
    read: () => ({ kind: 'snapshot' }),
  },
  abandon: {
    code: 52,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'admin',
    audit: 'always',
    detailsOf: ({ survivors, isCheck }) => ({ survivors, isCheck }),
    reachOf: () => NO_DATA,
    write: (writer, body) => abandonment.write(writer, body),
    read: (reader) => ({ kind: 'abandon', ...abandonment.read(reader) }),
  },
  agreeToRescue: {
    code: 80,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'admin',
    audit: 'always',
    detailsOf: ({ by, takesOver, isCheck }) => ({ by, takesOver, isCheck }),
    reachOf: () => NO_DATA,
    write: (writer, body) => rescue.write(writer, body),
    read: (reader) => ({ kind: 'agreeToRescue', ...rescue.read(reader) }),
  },
  reconfigure: {
    code: 13,
    route: 'leader',
    isRelayable: false,
    handler: 'clientService',
    reply: 'reconfiguring',
    role: 'admin',
    audit: 'always',
    detailsOf: (body) => ({ members: body.members, ...body.flexibleQuorum }),
    reachOf: () => NO_DATA,
    write: (writer, body) => reconfiguration.write(writer, body),
    read: (reader) => ({ kind: 'reconfigure', ...reconfiguration.read(reader) }),
  },
  digest: {
    code: 14,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'admin',
    audit: 'hourly',
    reachOf: () => ALL_DATA,
    write: (writer, body) => writer.uint(body.atIdx),
    read: (reader) => ({ kind: 'digest', atIdx: reader.uint() }),
  },
  watch: {
    code: 10,
    route: 'anyNode',
    isRelayable: false,
    handler: 'longPolls',
    reply: 'changes',
    role: 'reader',
    audit: 'never',
    reachOf: (body) => ({ names: [body.selector.key] }),
    write: (writer, body) => {
      selector.write(writer, body.selector);
      writer.uint(body.since);
      writer.uint(body.waitMs);
    },
    read: (reader) => ({
      kind: 'watch',
      selector: selector.read(reader),
      since: reader.uint(),
      waitMs: reader.uint(),
    }),
  },
  ticket: {
    code: 11,
    route: 'anyNode',
    isRelayable: false,
    handler: 'longPolls',
    reply: 'ticket',
    role: 'reader',
    audit: 'never',
    reachOf: ({ ticket }) => ({ names: [], tickets: [ticket] }),
    write: (writer, body) => {
      writer.uint(body.ticket);
      writer.uint(body.waitMs);
    },
    read: (reader) => ({ kind: 'ticket', ticket: reader.uint(), waitMs: reader.uint() }),
  },
  getMany: {
    code: 15,
    route: 'byConsistency',
    isRelayable: true,
    handler: 'reader',
    reply: 'values',
    role: 'reader',
    audit: 'never',
    reachOf: (body) => ({ names: body.keys }),
    write: (writer, body) => {
      if (body.keys.length > MAX_KEYS_PER_READ) {
        const message = `one read names at most ${MAX_KEYS_PER_READ} keys, not ${body.keys.length}`;
        throw new OmnikvError('OMNIKV_USAGE', message);
      }
      consistency.write(writer, body.consistency);
      writer.bool(body.omitsValues);
      keys.write(writer, body.keys);
    },
    read: (reader) => ({
      kind: 'getMany',
      consistency: consistency.read(reader),
      omitsValues: reader.bool(),
      keys: keys.read(reader),
    }),
  },
  locks: {
    code: 22,
    route: 'byConsistency',
    isRelayable: true,
    handler: 'reader',
    reply: 'tickets',
    role: 'reader',
    audit: 'never',
    reachOf: (body) => ({ names: [body.prefix] }),
    write: (writer, body) => {
      consistency.write(writer, body.consistency);
      prefix.write(writer, body.prefix);
    },
    read: (reader) => ({
      kind: 'locks',
      consistency: consistency.read(reader),
      prefix: prefix.read(reader),
    }),
  },
  snapshotBytes: {
    code: 18,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'snapshotBytes',
    role: 'admin',
    audit: 'hourly',
    reachOf: () => ALL_DATA,
    write: (writer, body) => {
      writer.uint(body.snapshotIdx);
      writer.uint(body.position);
    },
    read: (reader) => ({
      kind: 'snapshotBytes',
      snapshotIdx: reader.uint(),
      position: reader.uint(),
    }),
  },
  decidedLog: {
    code: 40,
    route: 'leader',
    isRelayable: false,
    handler: 'reader',
    reply: 'decidedLog',
    role: 'admin',
    audit: 'hourly',
    reachOf: () => ALL_DATA,
    write: (writer, body) => writer.uint(body.fromIdx),
    read: (reader) => ({ kind: 'decidedLog', fromIdx: reader.uint() }),
  },
  logPage: {
    code: 42,
    route: 'anyNode',
    isRelayable: false,
    handler: 'reader',
    reply: 'decidedLog',
    role: 'admin',
    audit: 'hourly',
    reachOf: () => ALL_DATA,
    write: (writer, body) => {
      writer.uint(body.fromIdx);
      writer.uint(body.toIdx);
    },
    read: (reader) => ({ kind: 'logPage', fromIdx: reader.uint(), toIdx: reader.uint() }),
  },
  namedArchiveReport: {
    code: 75,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'admin',
    audit: 'hourly',
    reachOf: () => ALL_DATA,
    write: (writer, body) => {
      archiveName.write(writer, body.name);
      archiveReport.write(writer, body.report);
    },
    read: (reader) => ({
      kind: 'namedArchiveReport',
      name: archiveName.read(reader),
      report: archiveReport.read(reader),
    }),
  },
  outdatedPlaces: {
    code: 90,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'admin',
    audit: 'hourly',
    reachOf: () => ALL_DATA,
    write: (writer, body) => {
      archiveId.write(writer, body.id);
      archivePlaces.write(writer, body.places);
    },
    read: (reader) => ({
      kind: 'outdatedPlaces',
      id: archiveId.read(reader),
      places: archivePlaces.read(reader),
    }),
  },
  archiveDisk: {
    code: 95,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'admin',
    audit: 'hourly',
    reachOf: () => ALL_DATA,
    write: (writer, body) => {
      archiveId.write(writer, body.id);
      writer.bool(body.isShared);
    },
    read: (reader) => ({
      kind: 'archiveDisk',
      id: archiveId.read(reader),
      isShared: reader.bool(),
    }),
  },
  dropArchive: {
    code: 76,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'admin',
    audit: 'always',
    reachOf: () => ALL_DATA,
    write: (writer, body) => optional(archiveId).write(writer, body.id),
    read: (reader) => ({ kind: 'dropArchive', id: optional(archiveId).read(reader) }),
  },
  gatewayReport: {
    code: 45,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: (writer, body) => gatewayNotice.write(writer, body.notice),
    read: (reader) => ({ kind: 'gatewayReport', notice: gatewayNotice.read(reader) }),
  },
  gatewayAssertions: {
    code: 54,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: (writer, body) => assertionNotice.write(writer, body.notice),
    read: (reader) => ({ kind: 'gatewayAssertions', notice: assertionNotice.read(reader) }),
  },
  gatewayConnections: {
    code: 91,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: (writer, body) => connectionsNotice.write(writer, body.notice),
    read: (reader) => ({ kind: 'gatewayConnections', notice: connectionsNotice.read(reader) }),
  },
  archiveAssertion: {
    code: 55,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'admin',
    audit: 'always',
    reachOf: () => ALL_DATA,
    write: noFields,
    read: () => ({ kind: 'archiveAssertion' }),
  },
  forgetArchive: {
    code: 44,
    route: 'leader',
    isRelayable: false,
    handler: 'reader',
    reply: 'pong',
    role: 'admin',
    audit: 'always',
    reachOf: () => ALL_DATA,
    write: noFields,
    read: () => ({ kind: 'forgetArchive' }),
  },
  keptFlushes: {
    code: 92,
    route: 'anyNode',
    isRelayable: false,
    handler: 'reader',
    reply: 'keptFlushes',
    role: 'admin',
    audit: 'hourly',
    reachOf: () => ALL_DATA,
    write: noFields,
    read: () => ({ kind: 'keptFlushes' }),
  },
  forgetFlushes: {
    code: 93,
    route: 'leader',
    isRelayable: false,
    handler: 'reader',
    reply: 'pong',
    role: 'admin',
    audit: 'always',
    detailsOf: ({ beforeIdx }) => ({ beforeIdx }),
    reachOf: () => ALL_DATA,
    write: (writer, body) => writer.uint(body.beforeIdx),
    read: (reader) => ({ kind: 'forgetFlushes', beforeIdx: reader.uint() }),
  },
  finishUpgrade: {
    code: 46,
    route: 'leader',
    isRelayable: true,
    handler: 'reader',
    reply: 'pong',
    role: 'admin',
    audit: 'always',
    detailsOf: ({ level }) => ({ level }),
    reachOf: () => ALL_DATA,
    write: (writer, body) => writer.uint(body.level),
    read: (reader) => ({ kind: 'finishUpgrade', level: reader.uint() }),
  },
  backupStored: {
    code: 41,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'admin',
    audit: 'hourly',
    detailsOf: ({ backup }) => ({ backup }),
    // A credential that cannot take a backup must not silence the alert.
    reachOf: () => ALL_DATA,
    write: (writer, body) => backupKind.write(writer, body.backup),
    read: (reader) => ({ kind: 'backupStored', backup: backupKind.read(reader) }),
  },
  events: {
    code: 19,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'events',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'events' }),
  },
  rows: {
    code: 12,
    route: 'leader',
    isRelayable: true,
    handler: 'reader',
    reply: 'rows',
    role: 'reader',
    audit: 'never',
    reachOf: (body) => ({ names: [body.prefix] }),
    write: (writer, body) => rowRange.write(writer, body),
    read: (reader) => ({ kind: 'rows', ...rowRange.read(reader) }),
  },
  members: {
    code: 16,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'members',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'members' }),
  },
  accessState: {
    code: 21,
    route: 'leader',
    isRelayable: true,
    handler: 'reader',
    reply: 'accessState',
    role: 'admin',
    audit: 'hourly',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'accessState' }),
  },
  users: {
    code: 33,
    route: 'leader',
    isRelayable: true,
    handler: 'reader',
    reply: 'users',
    role: 'admin',
    audit: 'hourly',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'users' }),
  },
  invite: {
    code: 23,
    route: 'leader',
    isRelayable: false,
    handler: 'clientService',
    reply: 'invited',
    role: 'admin',
    audit: 'always',
    detailsOf: ({ id, offer, validForMs }) => ({ id, ...detailsOfOffer(offer), validForMs }),
    reachOf: () => NO_DATA,
    write: (writer, body) => invitation.write(writer, body),
    read: (reader) => ({ kind: 'invite', ...invitation.read(reader) }),
  },
  authorityState: {
    code: 56,
    route: 'leader',
    isRelayable: true,
    handler: 'reader',
    reply: 'authorityState',
    role: 'admin',
    audit: 'hourly',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'authorityState' }),
  },
  rotateAuthority: {
    code: 57,
    route: 'leader',
    isRelayable: false,
    handler: 'clientService',
    reply: 'pong',
    role: 'admin',
    audit: 'always',
    reachOf: () => NO_DATA,
    write: (writer, body) => writer.uint(body.phaseIdx),
    read: (reader) => ({ kind: 'rotateAuthority', phaseIdx: reader.uint() }),
  },
  renewalStatus: {
    code: 58,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'renewalStatus',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'renewalStatus' }),
  },
  redisRead: {
    code: 30,
    route: 'leader',
    isRelayable: true,
    handler: 'reader',
    reply: 'redisPart',
    role: 'reader',
    audit: 'never',
    // The node checks each access to a key while it executes the batch.
    reachOf: () => NO_DATA,
    write: (writer, { batch, isShort = false, ballot }) => {
      refuse(checkBatch(batch));
      writer.bytes(batch);
      writer.u8(Number(isShort) + (ballot === undefined ? 0 : HAS_BALLOT));
      if (ballot !== undefined) ballotText.write(writer, ballot);
    },
    read: (reader) => {
      const batch = reader.bytes(MAX_REDIS_ENTRY_BYTES, 'batch');
      const flags = reader.uintUpTo(HAS_BALLOT + 1, 'flags of a read');
      const [kind, isShort] = ['redisRead', flags % 2 === 1] as const;
      if (flags < HAS_BALLOT) return isShort ? { kind, batch, isShort } : { kind, batch };
      const ballot = ballotText.read(reader);
      return isShort ? { kind, batch, isShort, ballot } : { kind, batch, ballot };
    },
  },
  confirmLeader: {
    code: 100,
    route: 'leader',
    isRelayable: false,
    handler: 'reader',
    reply: 'confirmedLeader',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'confirmLeader' }),
  },
  logTime: {
    code: 103,
    sinceVersion: versionOfLevel(EFFECTS_LEVEL),
    route: 'leader',
    isRelayable: true,
    handler: 'reader',
    reply: 'logTime',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'logTime' }),
  },
  followedBallot: {
    code: 101,
    route: 'anyNode',
    isRelayable: false,
    handler: 'clientService',
    reply: 'followedBallot',
    role: 'reader',
    audit: 'never',
    reachOf: () => NO_DATA,
    write: noFields,
    read: () => ({ kind: 'followedBallot' }),
  },
  redisMore: {
    code: 31,
    route: 'leader',
    isRelayable: true,
    handler: 'reader',
    reply: 'redisPart',
    role: 'reader',
    audit: 'never',
    // Only the credential that sent the read gets its parts.
    reachOf: () => NO_DATA,
    write: (writer, body) => writer.uint(body.id),
    read: (reader) => ({ kind: 'redisMore', id: reader.uint() }),
  },
  redisEvents: {
    code: 32,
    route: 'anyNode',
    isRelayable: false,
    handler: 'longPolls',
    reply: 'changes',
    role: 'reader',
    audit: 'never',
    // The node leaves out the events outside the credential's prefix.
    reachOf: () => NO_DATA,
    write: (writer, body) => {
      writer.uint(body.since);
      writer.uint(body.waitMs);
      writer.bool(body.wantsKeys);
      writer.u8(Number(body.wantsMessages) + (body.isExtended ? EXTENDED_POLL : 0));
    },
    read: (reader) => {
      const poll = { since: reader.uint(), waitMs: reader.uint(), wantsKeys: reader.bool() };
      const flags = reader.uintUpTo(EXTENDED_POLL + 1, 'flags of a poll');
      const body = { kind: 'redisEvents', ...poll, wantsMessages: flags % 2 === 1 } as const;
      return flags < EXTENDED_POLL ? body : { ...body, isExtended: true };
    },
  },
  redisMessages: {
    code: 34,
    route: 'anyNode',
    isRelayable: false,
    handler: 'longPolls',
    reply: 'changes',
    role: 'reader',
    audit: 'never',
    // The node leaves out the messages outside the credential's prefix.
    reachOf: () => NO_DATA,
    write: (writer, body) => messagesPiece.write(writer, body),
    read: (reader) => ({ kind: 'redisMessages', ...messagesPiece.read(reader) }),
  },
  redisUpload: {
    code: 35,
    route: 'leader',
    isRelayable: true,
    handler: 'reader',
    reply: 'pong',
    role: 'reader',
    audit: 'never',
    // The node checks the rights when it executes the batch.
    reachOf: () => NO_DATA,
    write: (writer, body) => uploadPiece.write(writer, body),
    read: (reader) => ({ kind: 'redisUpload', ...uploadPiece.read(reader) }),
  },
} as const satisfies RequestTable;

/** The requests that the given component serves. */
export type RequestFor<H extends Handler> = RequestOf<
  {
    [Kind in RequestKind]: (typeof REQUESTS)[Kind]['handler'] extends H ? Kind : never;
  }[RequestKind]
>;

/** The successful response to a request of the given kind. */
export type AnswerTo<Kind extends RequestKind> = Extract<
  AnswerBody,
  { kind: (typeof REQUESTS)[Kind]['reply'] }
>;

export function isHandledBy<H extends Handler>(
  body: ClientRequestBody,
  handler: H,
): body is RequestFor<H> {
  return REQUESTS[body.kind].handler === handler;
}

/**
 * The protocol version that a node needs to decode the request. An older node would close the
 * connection.
 */
export function versionOfRequest(body: ClientRequestBody): number {
  if (body.kind === 'execute' && body.command.kind !== 'register')
    return versionOfLevel(levelOf(body.command.operation));
  const spec: RequestSpec<ClientRequestBody> = REQUESTS[body.kind];
  return spec.sinceVersion ?? PROTOCOL_VERSIONS.lowest;
}

/** Withdraws a client's offer to confirm its read, so that the leader runs a round. */
export function withoutBallot(body: ClientRequestBody): ClientRequestBody {
  if (body.kind !== 'redisRead' || body.ballot === undefined) return body;
  const { kind, batch, isShort } = body;
  return isShort ? { kind, batch, isShort } : { kind, batch };
}

/** The least role that may send the request. */
export function roleOfRequest(body: ClientRequestBody): Role {
  if (body.kind !== 'execute' || body.command.kind === 'register') return REQUESTS[body.kind].role;
  return roleOf(body.command.operation);
}

/** Returns undefined if the request gets no line in the audit log. */
export function auditOf(body: ClientRequestBody): AuditEntry | undefined {
  if (body.kind === 'execute' && body.command.kind !== 'register')
    return auditOfOperation(body.command.operation);
  const spec: RequestSpec<ClientRequestBody> = REQUESTS[body.kind];
  if (spec.audit === 'never') return undefined;
  return { action: body.kind, details: spec.detailsOf?.(body), isHourly: spec.audit === 'hourly' };
}

/** Whether the request is one of those that only a Redis gateway sends. */
export function isRedisRequest(body: ClientRequestBody): boolean {
  if (body.kind !== 'execute') return body.kind.startsWith('redis');
  return body.command.kind !== 'register' && body.command.operation.kind === 'redis';
}

export function reachOfRequest(body: ClientRequestBody): Reach {
  const spec: RequestSpec<ClientRequestBody> = REQUESTS[body.kind];
  return spec.reachOf(body);
}

/** Whether only the leader can answer. Any other node redirects or relays the request. */
export function isForLeader(body: ClientRequestBody): boolean {
  const { route } = REQUESTS[body.kind];
  if (route !== 'byConsistency') return route === 'leader';
  return (body as HasConsistency).consistency === 'linearizable';
}

/** Rejects internal commands, which only the nodes themselves may propose (O9). */
function readClientCommand(reader: ByteReader): ClientCommand {
  const command = readCommand(reader);
  if (isClientCommand(command)) return command;
  throw new DecodeFailure(`a client may not ask for ${command.kind}`);
}
