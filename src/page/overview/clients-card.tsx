/** The busiest Redis clients of all gateways. */

import type { JSX } from 'preact';

import { formatByteRate } from '../../core/base/text.js';
import { countText } from '../draw/format.js';
import { UserText } from '../draw/user-text.js';
import type { Scene } from '../state/scene.js';

export function ClientsCard({ picture: { busyClients = [] } }: Scene): JSX.Element {
  return (
    <section class="card clients" aria-label="Busiest clients">
      <h2>
        Busiest clients <small>commands per second</small>
      </h2>
      {busyClients.length === 0 && <p class="empty">No gateway reports an active client.</p>}
      <ol>
        {busyClients.map((client, at) => {
          const { name, user, host, connectionCount: count } = client;
          const details = [
            `${user} at ${host}`,
            `${countText(count)} ${count === 1 ? 'connection' : 'connections'}`,
            `in ${formatByteRate(client.inputBytesPerSecond)}`,
            `out ${formatByteRate(client.outputBytesPerSecond)}`,
          ];
          return (
            <li key={at}>
              <span>{name === '' ? <i>no name</i> : <UserText text={name} />}</span>
              <b>{countText(client.commandsPerSecond)}</b>
              <small>
                <UserText text={details.join(' · ')} />
              </small>
            </li>
          );
        })}
      </ol>
    </section>
  );
}
