/** Lists the messages with their fields and their meaning. */

import type { JSX } from 'preact';

import { UserText } from '../../page/draw/user-text.tsx';
import type { Packet } from '../model/state.ts';
import { fieldsText, kindText, meaningText } from '../model/wording.ts';
import type { RunProps } from './use-run.ts';

export function Messages(props: RunProps): JSX.Element {
  const { frame, play, select } = props;
  // In the order of sending, a message keeps its place when it is dropped.
  const packets = frame.packets.toSorted((a, b) => a.id - b.id);
  return (
    <section class="card packets" aria-label="Messages" tabIndex={-1}>
      <h2>
        Messages
        <label>
          <input
            type="checkbox"
            checked={frame.showsHeartbeats}
            onChange={() => play({ kind: 'heartbeats' })}
          />
          Show heartbeats
        </label>
      </h2>
      {frame.packets.length === 0 && <p class="empty">No message is in flight.</p>}
      <ol>
        {packets.map((packet) => {
          const { id, from, to, fate } = packet;
          return (
            <li key={id} class={fate} tabIndex={-1}>
              <b>{`${from} → ${to}`}</b>
              <p onClick={() => select({ kind: 'packet', id })}>
                <b>{kindText(packet)}</b> <code>{fieldsText(packet)}</code>
                <q>
                  <UserText text={meaningText(packet)} />
                </q>
              </p>
              <PacketButtons packet={packet} {...props} />
            </li>
          );
        })}
      </ol>
    </section>
  );
}

export function PacketButtons({
  packet: { id, fate },
  play,
}: RunProps & { readonly packet: Packet }): JSX.Element {
  return (
    <div class="buttons">
      {fate !== 'flying' && <small>{fate}</small>}
      {(fate === 'flying' || fate === 'held') && (
        <>
          <button onClick={() => play({ kind: fate === 'held' ? 'release' : 'hold', id })}>
            {fate === 'held' ? 'Release' : 'Hold'}
          </button>
          <button onClick={() => play({ kind: 'drop', id })}>Drop</button>
        </>
      )}
    </div>
  );
}
