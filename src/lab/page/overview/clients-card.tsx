/** The busiest Redis clients of all gateways. */

import type { JSX } from 'preact';

import { formatByteRate, formatConnection } from '../../../core/base/text.ts';
import { countText } from '../draw/format.ts';
import { UserText } from '../draw/user-text.tsx';
import type { DashboardUpdate } from '../state/api-types.ts';

export function ClientsCard({ picture: { busyClients = [] } }: DashboardUpdate): JSX.Element {
  return (
    <section class="card clients" aria-label="Busiest clients">
      <h2>
        Busiest clients <small>commands per second</small>
      </h2>
      {busyClients.length === 0 && <p class="empty">No gateway reports an active client.</p>}
      <ol>
        {busyClients.map((client, at) => {
          const { label, user, host, busiest, connectionCount: count } = client;
          const details = [
            `${user} at ${host}`,
            `${countText(count)} ${count === 1 ? 'connection' : 'connections'}`,
            ...(busiest
              ? [`${count === 1 ? '' : 'the busiest: '}${formatConnection(busiest)}`]
              : []),
            `in ${formatByteRate(client.inputBytesPerSecond)}`,
            `out ${formatByteRate(client.outputBytesPerSecond)}`,
          ];
          return (
            <li key={at}>
              <span>{label === '' ? <i>no name</i> : <UserText text={label} />}</span>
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
