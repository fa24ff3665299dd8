/** The servers side by side, each with its ballots, its log and its store. */

import type { JSX } from 'preact';

import { ballotsEqual } from '../../../core/log/omnipaxos/model/ballot.ts';
import { UserText } from '../../page/draw/user-text.tsx';
import { missingFrom, storeOf, type ServerState } from '../model/state.ts';
import { ballotText, roleText } from '../model/wording.ts';
import type { RunProps } from './use-run.ts';

export function Servers(props: RunProps): JSX.Element {
  return (
    <section class="card servers" aria-label="Servers">
      <div class="columns">
        {props.frame.servers.map((server) => (
          <Column key={server.pid} server={server} {...props} />
        ))}
      </div>
      <ul class="legend">
        <li>
          <span class="entry written">written</span> only in memory
        </li>
        <li>
          <span class="entry durable">durable</span> on this server’s disk
        </li>
        <li>
          <span class="entry decided">decided</span> known to be final
        </li>
      </ul>
    </section>
  );
}

/** Repeats the logs below the network on a phone, where the columns are out of view. */
export function Logs(props: RunProps): JSX.Element {
  return (
    <div class="logs" aria-hidden="true">
      {props.frame.servers.map((server) => (
        <div key={server.pid}>
          <small>Log of {server.pid}</small>
          <ol>
            <Entries server={server} {...props} />
          </ol>
        </div>
      ))}
    </div>
  );
}

interface ColumnProps extends RunProps {
  readonly server: ServerState;
}

function Column(props: ColumnProps): JSX.Element {
  const { server, frame } = props;
  const { pid, role, disk, durable } = server;
  const isCrashed = role === 'crashed';
  const ballot = (name: 'promise' | 'acceptedRound') => (
    <b class={ballotsEqual(server[name], durable[name]) ? undefined : 'written'}>
      {ballotText(server[name])}
    </b>
  );
  return (
    <section
      class={`server ${role}`}
      aria-label={`Server ${pid}`}
      aria-current={pid === frame.actor}
    >
      <h3>
        Server {pid} <small>{roleText(server, frame)}</small>
      </h3>
      <p>promise {ballot('promise')}</p>
      <p>accepted round {ballot('acceptedRound')}</p>
      <h4>Log {disk !== 'idle' && <span class={disk}>disk {disk}</span>}</h4>
      <ol aria-label="Log">
        <Entries {...props} />
      </ol>
      <h4>Store</h4>
      <ul aria-label="Store">
        {[...(isCrashed ? [] : storeOf(server))].map(([key, value]) => (
          <li key={key}>
            <UserText text={key} />=<UserText text={value} />
          </li>
        ))}
      </ul>
      <ServerButtons {...props} />
    </section>
  );
}

export function ServerButtons({ server: { pid, role, disk }, play }: ColumnProps): JSX.Element {
  const isCrashed = role === 'crashed';
  return (
    <div class="buttons">
      <button onClick={() => play({ kind: isCrashed ? 'recover' : 'crash', pid })}>
        {isCrashed ? 'Recover' : 'Crash'}
      </button>
      <button
        title="Try to become the leader"
        disabled={isCrashed}
        onClick={() => play({ kind: 'lead', pid })}
      >
        Lead
      </button>
      <button onClick={() => play({ kind: disk === 'stalled' ? 'resume' : 'stall', pid })}>
        {disk === 'stalled' ? 'Resume disk' : 'Stall disk'}
      </button>
    </div>
  );
}

/** The entries that this step removed are shown once more, struck out. */
function Entries({ server, run, at }: ColumnProps): JSX.Element {
  const { pid, log, durable, decidedIdx } = server;
  const erased = missingFrom(log, run.frames[at - 1]?.servers[pid - 1]?.log ?? []);
  const unsynced = missingFrom(durable.log, log);
  return (
    <>
      {[...log, ...erased].map((entry, idx) => {
        const storage =
          idx >= log.length ? 'erased' : unsynced.includes(entry) ? 'written' : 'durable';
        const isDecided = idx < decidedIdx;
        return (
          <li key={idx} class={`entry ${storage} ${isDecided ? 'decided' : ''}`}>
            <code>
              <UserText text={entry.key} />=<UserText text={entry.value} />
            </code>{' '}
            <small>{isDecided ? 'decided' : storage}</small>
          </li>
        );
      })}
    </>
  );
}
