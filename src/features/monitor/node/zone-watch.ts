/**
 * What a node knows about the zones of its peers, and what the loss of each zone would cost.
 *
 * The zones matter most when one of them is down. They are therefore cached in `zones.json`, so that
 * a node that restarts during the outage still knows them.
 */

import { isZoneName, ZONE_LOSS_COSTS, zonesOf } from '../../../core/base/zones.ts';
import { CacheWriter } from '../../../core/base/platform/cache-writer.ts';
import type { AsyncFiles } from '../../../core/base/platform/ports/async-files.ts';
import type { FileSystem, Logger } from '../../../core/base/platform/ports/index.ts';
import type { PeerLinks } from '../../../core/transport/peer-links.ts';
import { decodeZoneNotice, encodeZoneNotice } from './zone-codec.ts';
import type { Replica } from '../../../core/node/replica/replica.ts';
import type { Exposition } from '../../../core/node/server/exposition.ts';

export interface ZoneWatchOptions {
  readonly pid: number;
  /** This node's own zone. */
  readonly zone: string | undefined;
  readonly path: string;
  readonly fileSystem: Pick<FileSystem, 'readFile'>;
  readonly files: Pick<AsyncFiles, 'replace'>;
  readonly replica: Pick<Replica, 'configuration' | 'status'>;
  readonly links: Pick<PeerLinks, 'send' | 'versionOf' | 'rejectFrame' | 'isUp'>;
  readonly logger: Logger;
}

export class ZoneWatch {
  readonly #options: ZoneWatchOptions;
  readonly #zones: Map<number, string>;
  readonly #writer: CacheWriter;

  constructor(options: ZoneWatchOptions) {
    const { files, path, logger } = options;
    this.#options = options;
    this.#zones = readZones(options);
    this.#writer = new CacheWriter({ files, path, logger, failureEvent: 'zones-not-saved' });
  }

  /** Resolves when `zones.json` is no longer being written. */
  get saved(): Promise<void> {
    return this.#writer.saved;
  }

  /** The zone that the node last reported, even if it is down now. */
  zoneOf(pid: number): string | undefined {
    return pid === this.#options.pid ? this.#options.zone : this.#zones.get(pid);
  }

  linkUp(peer: number): void {
    const { links, zone } = this.#options;
    if (links.versionOf(peer) !== undefined) links.send(peer, encodeZoneNotice({ zone }));
  }

  receive(from: number, body: Uint8Array): void {
    const notice = decodeZoneNotice(body);
    if (notice.ok) this.#remember(from, notice.value.zone);
    else this.#options.links.rejectFrame(from, notice.error.reason);
  }

  writeMetrics(out: Exposition): void {
    const { zone, replica } = this.#options;
    out.gauge(
      'omnikv_zone_info',
      'The zone of the node.',
      zone === undefined ? [] : [[{ zone }, 1]],
    );
    out.gauge(
      'omnikv_leader_priority',
      'The leadership returns to the node with the highest priority.',
      replica.status().election.ballot.priority,
    );
    out.gauge(
      'omnikv_zone_loss_cost',
      'What the loss of the zone would cost now: 0 nothing, 1 an outage, 2 acknowledged writes.',
      this.#assess().map(({ name, lossCost }) => [
        { lost_zone: name },
        ZONE_LOSS_COSTS.indexOf(lossCost),
      ]),
    );
  }

  #assess() {
    const { pid: own, replica, links } = this.#options;
    const { configuration } = replica;
    if (configuration === undefined) return [];
    const heard = replica.status().peers.filter(({ lastReply }) => lastReply !== undefined);
    const members = configuration.members.map((pid) => ({
      pid,
      zone: this.zoneOf(pid),
      isWorking: pid === own || (links.isUp(pid) && heard.some((peer) => peer.pid === pid)),
    }));
    return zonesOf(members, configuration) ?? [];
  }

  #remember(peer: number, zone: string | undefined): void {
    if (this.#zones.get(peer) === zone) return;
    if (zone === undefined) this.#zones.delete(peer);
    else this.#zones.set(peer, zone);
    const { members = [], lastPid = 0 } = this.#options.replica.configuration ?? {};
    for (const pid of this.#zones.keys()) {
      if (pid <= lastPid && !members.includes(pid)) this.#zones.delete(pid);
    }
    const text = JSON.stringify(Object.fromEntries(this.#zones));
    this.#writer.save(new TextEncoder().encode(`${text}\n`));
  }
}

/** A missing or invalid file counts as empty, because the peers report their zones again. */
function readZones({ fileSystem, path }: ZoneWatchOptions): Map<number, string> {
  try {
    const stored = JSON.parse(new TextDecoder().decode(fileSystem.readFile(path))) as object;
    return new Map(
      Object.entries(stored).flatMap(([pid, zone]) => {
        return /^\d+$/.test(pid) && isZoneName(zone) ? [[Number(pid), zone] as const] : [];
      }),
    );
  } catch {
    return new Map();
  }
}
