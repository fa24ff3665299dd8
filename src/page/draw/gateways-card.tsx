/** Lists the Redis gateways. A cluster without any has no such card. */

import type { JSX } from 'preact';

import type { ClusterOverview } from '../state/scene.js';

export function GatewaysCard({
  gateways,
}: Required<Pick<ClusterOverview, 'gateways'>>): JSX.Element | null {
  if (gateways.length === 0) return null;
  return (
    <section class="card gateways" aria-labelledby="gateways">
      <h2 id="gateways">Redis gateways</h2>
      {gateways.map(({ pids, url, state, summary }) => (
        <p key={pids.join()}>
          <code>{url ?? `node ${pids.join(', ')}`}</code>{' '}
          {state === 'ready' ? <span>{summary}</span> : <strong>{summary}</strong>}
        </p>
      ))}
    </section>
  );
}
