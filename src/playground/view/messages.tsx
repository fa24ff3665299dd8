/** Lists the messages with their fields and their meaning. */

import type { JSX } from 'preact';

import { UserText } from '../../page/draw/user-text.js';
import { fieldsText, kindText, meaningText } from '../model/wording.js';
import type { RunProps } from './use-run.js';

export function Messages({ frame, play }: RunProps): JSX.Element {
  return (
    <section class="card packets" aria-label="Messages">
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
        {frame.packets.map((packet) => {
          const { id, from, to, fate } = packet;
          return (
            <li key={id} class={fate}>
              <b>{`${from} → ${to}`}</b>
              <p>
                <b>{kindText(packet)}</b> <code>{fieldsText(packet)}</code>
                <q>
                  <UserText text={meaningText(packet)} />
                </q>
              </p>
              {fate !== 'flying' && <small>{fate}</small>}
              {(fate === 'flying' || fate === 'held') && (
                <div class="buttons">
                  <button onClick={() => play({ kind: fate === 'held' ? 'release' : 'hold', id })}>
                    {fate === 'held' ? 'Release' : 'Hold'}
                  </button>
                  <button onClick={() => play({ kind: 'drop', id })}>Drop</button>
                </div>
              )}
            </li>
          );
        })}
      </ol>
    </section>
  );
}
