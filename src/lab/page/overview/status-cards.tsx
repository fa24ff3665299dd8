/** The cards of the overview that need only the nodes' status. */

import type { JSX } from 'preact';

import { asSentence, countdownText, countText, timeText } from '../draw/format.ts';
import { UserText } from '../draw/user-text.tsx';
import type { DashboardUpdate } from '../state/api-types.ts';
import { formatByteRate, formatConnection } from '../../../core/base/text.ts';

export function GatewaysCard({ picture: { gateways = [] } }: DashboardUpdate): JSX.Element {
  return (
    <section class="card gateways">
      <h2>Redis gateways</h2>
      {gateways.length === 0 && <p class="empty">No gateway reports to this cluster.</p>}
      <ul>
        {gateways.map(({ name, version, url, state, summary, commandCount, errorCount }, at) => {
          const counts =
            commandCount !== undefined &&
            `${countText(commandCount)} commands, ${countText(errorCount ?? 0)} failed`;
          return (
            <li key={at}>
              <b>
                <UserText text={`Beside ${name}`} />
              </b>
              {state === 'ready' ? summary : <strong>{summary}</strong>}
              <small>
                <UserText text={[url, version, counts].filter(Boolean).join(' · ')} />
              </small>
            </li>
          );
        })}
      </ul>
    </section>
  );
}

export function ZonesCard({ picture: { zones } }: DashboardUpdate): JSX.Element | null {
  if (zones === undefined) return null;
  const summary = asSentence(zones.summary);
  return (
    <section class="card zones">
      <h2>Zones</h2>
      <dl>
        {zones.zones.map(({ name, members, isDown }) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{`${members.length === 1 ? 'node' : 'nodes'} ${members.join(', ')}${isDown ? ' (down)' : ''}`}</dd>
          </div>
        ))}
      </dl>
      {zones.warning === null ? <p>{summary}</p> : <strong>{summary}</strong>}
    </section>
  );
}

const ARCHIVE_PROBLEMS: readonly DashboardUpdate['findings'][number]['id'][] = [
  'archiverDown',
  'archiveMissing',
  'archiveBehind',
  'archiveFailing',
  'archiveUnknown',
];

export function BackupCard({
  atMs,
  findings,
  backupNotes = [],
  archiveErrors = [],
  picture: { archive },
}: DashboardUpdate): JSX.Element {
  const problems = findings.filter(({ id }) => ARCHIVE_PROBLEMS.includes(id));
  const { windowStartMs = null, ageMs = null, gapCount, isStale } = archive ?? {};
  const hasWindow = windowStartMs !== null && ageMs !== null;
  const title = hasWindow ? 'Restorable window' : 'Backup';
  return (
    <section class="card backup">
      <h2>{isStale ? `${title}, as last reported` : title}</h2>
      {hasWindow && (
        <dl>
          <div>
            <dt>From</dt>
            <dd>{momentText(windowStartMs)}</dd>
          </div>
          <div>
            <dt>To</dt>
            <dd>{`${momentText(atMs - ageMs)} (${countdownText(ageMs)} ago)`}</dd>
          </div>
          <div>
            <dt>Gaps</dt>
            <dd>{gapCount ? `${gapCount} before this window` : 'none'}</dd>
          </div>
        </dl>
      )}
      {backupNotes.map((note, at) => (
        <Note key={at} text={note} />
      ))}
      {problems.map(({ sentence }) => (
        <p key={sentence}>
          <strong>
            <UserText text={asSentence(sentence)} />
          </strong>
        </p>
      ))}
      {archiveErrors.map((error) => (
        <Note key={error} text={error} />
      ))}
    </section>
  );
}

function Note({ text }: { readonly text: string }): JSX.Element {
  const [fact = '', ...advice] = text.split('\n');
  return (
    <p>
      <UserText text={fact.charAt(0).toUpperCase() + fact.slice(1)} />{' '}
      {advice.map((line) => (
        <code key={line}>
          <UserText text={line} />
        </code>
      ))}
    </p>
  );
}

function momentText(atMs: number): string {
  return `${new Date(atMs).toLocaleDateString('en-US', { dateStyle: 'medium' })}, ${timeText(atMs)}`;
}

/** The busiest Redis clients of all gateways. */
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
