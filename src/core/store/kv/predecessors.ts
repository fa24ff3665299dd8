/**
 * The clusters that a restored cluster has replaced. Their nodes retire when they meet it (N34).
 *
 * Only a restore writes the list. It is a stored setting, so nodes that join later know it too. Its
 * value has one `CLUSTER_ID:UNIX_MS` for each cluster, separated by commas, the latest first. A
 * second setting has their contacts, as a JSON object by cluster id. Release 0.6.0 wrote none
 * (`test/fixtures/level-7/node1`).
 *
 * A contact without authorities marks a cluster of which only the archive is continued (Y69). No node
 * could believe its successor, so releases up to 0.10.0 retire none either.
 */

import type { RedisData } from './redis/redis-data.ts';
import { storedSetting } from './redis/settings.ts';

export const PREDECESSORS_SETTING = 'predecessors';
export const CONTACTS_SETTING = 'predecessor-contacts';

/** How the nodes of a replaced cluster can be recognised, and where they look for a successor. */
export interface Contact {
  /** The certificates of the authorities that they trust, in PEM. During a rotation there are two. */
  readonly authorities: readonly string[];
  /** The addresses of the members. Empty if they are not known. */
  readonly addresses: readonly string[];
  /**
   * The length of its log in the restored data, if that came from this cluster. Since release 0.8.0.
   * If only the archive is continued, this is its length in the data that the restore has moved aside.
   */
  readonly sourceIdx?: number | undefined;
  /** The index at which the log of its successor begins. Since release 0.8.0. */
  readonly firstIdx?: number | undefined;
}

export interface Predecessor {
  readonly clusterId: string;
  /** The Unix time of the restore that replaced the cluster. */
  readonly replacedAtMs: number;
  readonly contact?: Contact | undefined;
}

export function formatPredecessors(predecessors: readonly Predecessor[]): string {
  return predecessors.map(({ clusterId, replacedAtMs }) => `${clusterId}:${replacedAtMs}`).join();
}

export function formatContacts(predecessors: readonly Predecessor[]): string {
  return JSON.stringify(
    Object.fromEntries(predecessors.map((each) => [each.clusterId, each.contact])),
  );
}

export function parsePredecessors(text: string, contactsText = ''): readonly Predecessor[] {
  const contacts = text === '' ? {} : parseContacts(contactsText);
  return Array.from(text.matchAll(/([0-9a-f]{32}):(\d+)/g), ([, clusterId, timeMs]) => {
    const contact = contacts[clusterId!];
    return {
      clusterId: clusterId!,
      replacedAtMs: Number(timeMs),
      ...(isContact(contact) && { contact }),
    };
  });
}

export function leavesOnlyArchive({ contact }: Predecessor): boolean {
  return contact?.authorities.length === 0;
}

export function predecessorsOf(redis: RedisData): readonly Predecessor[] {
  return listIn(redis).filter((each) => !leavesOnlyArchive(each));
}

export function archivePredecessorsOf(redis: RedisData): readonly Predecessor[] {
  return listIn(redis).filter(leavesOnlyArchive);
}

function listIn(redis: RedisData): readonly Predecessor[] {
  return parsePredecessors(
    storedSetting(redis, PREDECESSORS_SETTING) ?? '',
    storedSetting(redis, CONTACTS_SETTING),
  );
}

function parseContacts(text: string): Readonly<Record<string, unknown>> {
  try {
    return { ...(JSON.parse(text) as object) };
  } catch {
    return {};
  }
}

function isContact(value: unknown): value is Contact {
  const {
    authorities,
    addresses,
    sourceIdx = 0,
    firstIdx = 0,
  } = { ...(value as Partial<Record<keyof Contact, unknown>>) };
  if (![sourceIdx, firstIdx].every((idx) => Number.isSafeInteger(idx) && Number(idx) >= 0))
    return false;
  return [authorities, addresses].every(
    (list) => Array.isArray(list) && list.every((each) => typeof each === 'string'),
  );
}
