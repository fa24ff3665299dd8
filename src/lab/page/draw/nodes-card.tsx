/** The host, zone and memory of each member, the number of keys, and the cost of losing a zone. */

import type { JSX } from 'preact';

import type { ClusterOverview } from '../state/api-types.ts';
import { asSentence, bytesText, countText } from './format.ts';

export function NodesCard({ overview }: { readonly overview: ClusterOverview }): JSX.Element {
  const { nodes, keyCount, zones } = overview;
  return (
    <section class="card nodes" aria-labelledby="nodes">
      <h2 id="nodes">
        Hosts and memory
        {keyCount !== undefined && (
          <span>{`${countText(keyCount)} ${keyCount === 1 ? 'key' : 'keys'}`}</span>
        )}
      </h2>
      <ul>
        {nodes.map(({ pid, address, isRemote, zone, memory }) => (
          <li key={pid}>
            <b>{pid}</b>
            <code>{address ?? (isRemote === true ? 'another host' : 'this host')}</code>
            {zone !== undefined && <code class="zone">{`zone ${zone}`}</code>}
            <span>{memory === undefined ? '–' : bytesText(memory.usedBytes)}</span>
          </li>
        ))}
      </ul>
      {zones !== undefined && <p class="zones">{asSentence(zones.summary)}</p>}
    </section>
  );
}
