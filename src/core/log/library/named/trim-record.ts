/**
 * A trim is stored and transferred as a small snapshot, which tells a later joiner where the log
 * begins. Its bytes are a marker and the JSON of `{ configuration }` at that index.
 */

import type { Configuration } from '../../../base/membership.ts';
import { infoOf, type SavedSnapshot } from '../../storage/own-snapshots.ts';
import type { LogIndex } from '../../omnipaxos/model/ballot.ts';
import type { SnapshotInfo } from '../../omnipaxos/model/messages.ts';

const MARKER = Buffer.from('\xffomnikv trimmed log', 'latin1');
/** An offer shows by this layout, "trim" in ASCII, that it holds no state. */
const TRIM_LAYOUT = 0x7472696d;

export function trimRecord(idx: LogIndex, configuration: Configuration | undefined): SavedSnapshot {
  const bytes = Buffer.concat([MARKER, Buffer.from(JSON.stringify({ configuration }))]);
  return { info: describeSnapshot(idx, bytes), bytes };
}

export function configurationOfTrim(bytes: Uint8Array): Configuration | undefined {
  const json = new TextDecoder().decode(bytes.subarray(MARKER.length));
  return (JSON.parse(json) as { readonly configuration?: Configuration }).configuration;
}

/** Describes bytes that are either a program's state or a trim. */
export function describeSnapshot(idx: LogIndex, bytes: Uint8Array): SnapshotInfo {
  const info = infoOf(idx, bytes);
  return MARKER.equals(bytes.subarray(0, MARKER.length)) ? { ...info, layout: TRIM_LAYOUT } : info;
}

export function isTrim({ layout }: SnapshotInfo): boolean {
  return layout === TRIM_LAYOUT;
}
