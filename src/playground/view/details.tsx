/** Explains the selected message or server. The run goes on unchanged, and the card follows its steps. */

import type { JSX } from 'preact';

import { UserText } from '../../page/draw/user-text.js';
import { fieldsOfPacket, fieldsOfServer, type Field } from '../model/fields.js';
import { kindText, meaningText, roleText } from '../model/wording.js';
import { PacketButtons } from './messages.js';
import { ServerButtons } from './servers.js';
import type { RunProps } from './use-run.js';

interface Content {
  readonly title: string;
  readonly quote?: string;
  readonly fields: readonly Field[];
  readonly buttons: JSX.Element;
}

export function Details(props: RunProps): JSX.Element | null {
  const content = contentOf(props);
  if (content === undefined) return null;
  const { title, quote, fields, buttons } = content;
  return (
    <section class="card details" aria-label="Details">
      <h2>
        {title}
        <button onClick={() => props.select(undefined)}>Close</button>
      </h2>
      {quote !== undefined && (
        <q>
          <UserText text={quote} />
        </q>
      )}
      <dl>
        {fields.map(([name, value, meaning]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              <code>
                <UserText text={value} />
              </code>{' '}
              <UserText text={meaning} />
            </dd>
          </div>
        ))}
      </dl>
      {buttons}
    </section>
  );
}

function contentOf(props: RunProps): Content | undefined {
  const { selection, frame } = props;
  if (selection?.kind === 'server') {
    const server = frame.servers[selection.id - 1]!;
    return {
      title: `Server ${server.pid}: ${roleText(server, frame)}`,
      fields: fieldsOfServer(server, frame),
      buttons: <ServerButtons server={server} {...props} />,
    };
  }
  const packet = frame.packets.find(({ id }) => id === selection?.id);
  return (
    packet && {
      title: `${kindText(packet)} from ${packet.from} to ${packet.to}`,
      quote: meaningText(packet),
      fields: fieldsOfPacket(packet),
      buttons: <PacketButtons packet={packet} {...props} />,
    }
  );
}
