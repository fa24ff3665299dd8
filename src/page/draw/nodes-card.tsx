/** The host and the memory of each member, and the number of keys. */

import type { JSX } from 'preact';

import type { ClusterOverview } from '../state/scene.js';
import { bytesText, countText } from './format.js';

export function NodesCard({ overview }: { readonly overview: ClusterOverview }): JSX.Element {
  const { nodes, keyCount } = overview;
  return (
    <section class="card nodes" aria-labelledby="nodes">
      <h2 id="nodes">
        Hosts and memory
        {keyCount !== undefined && (
          <span>{`${countText(keyCount)} ${keyCount === 1 ? 'key' : 'keys'}`}</span>
        )}
      </h2>
      <ul>
        {nodes.map(({ pid, address, isRemote, memoryBytes }) => (
          <li key={pid}>
            <b>{pid}</b>
            <code>{address ?? (isRemote === true ? 'another host' : 'this host')}</code>
            <span>{memoryBytes === undefined ? '–' : bytesText(memoryBytes)}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
