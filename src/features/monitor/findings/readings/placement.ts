/** Readings of the zones and the preferred leader. */

import { advice, omnikv } from '../../../../core/base/advice/index.ts';
import { formatDuration } from '../../../../core/base/text.ts';
import { lossCostOf } from '../../../../core/base/zones.ts';
import { lookalikeZones } from '../../../../core/admin/status/zone-overview.ts';
import { pidsOf, together, type Reading } from './reading.ts';

export const zoneRisksWrites: Reading = ({ overview: { zones } }) => {
  if (!zones?.warning) return [];
  const risky = zones.zones.filter(({ lossCost }) => lossCost === 'writes');
  return [{ nodes: risky.flatMap(({ members }) => members), sentence: zones.warning }];
};

export const zonesDifferInCase: Reading = ({ overview: { nodes, quorum } }) =>
  lookalikeZones(nodes).map((names) => {
    const inside = nodes.filter(({ zone }) => zone !== undefined && names.includes(zone));
    const outside = nodes.filter((node) => !inside.includes(node)).map(() => ({ isWorking: true }));
    const risksWrites = lossCostOf(outside, nodes.length, quorum) === 'writes';
    const risk = risksWrites ? ', and the loss of both can lose acknowledged writes' : '';
    return {
      nodes: pidsOf(inside),
      sentence: `zones ${names.join(' and ')} differ only in case${names.length === 2 ? risk : ''}`,
      actions: ['if they are one place, spell it the same way for all its nodes, and restart them'],
    };
  });

export const leaderZoneEmpty: Reading = ({ status }) => {
  const members = status.nodes.filter(({ standing }) => standing === 'member');
  // A member that does not answer may be in the zone, unless its peers remember another one.
  if (members.some((node) => node.status === undefined && node.zone === undefined)) return [];
  const zones = [...new Set(members.flatMap(({ zone }) => zone ?? []))].sort();
  const wanted = new Set(members.flatMap((node) => node.status?.leaderZone ?? []));
  return [...wanted]
    .filter((name) => !zones.includes(name))
    .flatMap((name) =>
      together(
        members.filter((node) => node.status?.leaderZone === name),
        () => ({
          sentence: `no member is in ${name}, the zone that is preferred for the leader`,
          actions: [
            zones.length === 0
              ? 'give the nodes their zones with --zone or OMNIKV_ZONE, or remove --leader-zone'
              : `set --leader-zone to the zone of a member (${zones.join(', ')}), or add a member in ${name}`,
          ],
        }),
      ),
    );
};

export const preferredNotLeading: Reading = ({ status: { nodes, leader } }) => {
  const preferred = nodes.find(({ pid }) => pid === leader)?.status?.preferredLeader;
  if (preferred === undefined) return [];
  const { pid, state, waitMs, leftMs } = preferred;
  const endings = {
    waiting: `and takes over in ${formatDuration(Math.ceil((leftMs ?? 0) / 1_000) * 1_000)}`,
    behind: `and takes over once it has kept up with the log for ${formatDuration(waitMs)}`,
    declined: 'but did not take over when asked',
    overridden: 'but the leader was chosen by hand',
  };
  const actions = {
    waiting: [],
    behind: [],
    declined: ['check its links, its disk and its free space'],
    overridden: [advice`to end that: ${omnikv`leader move ${pid}`}`],
  };
  const sentence = `node ${pid} has a higher priority, ${endings[state]}`;
  return [{ nodes: [pid], sentence, actions: actions[state] }];
};
