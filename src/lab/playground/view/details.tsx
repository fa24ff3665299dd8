/** Explains the selected message or server. The run goes on unchanged, and the card follows its steps. */

import type { JSX, Ref } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

import { UserText } from '../../page/draw/user-text.tsx';
import { fieldsOfPacket, fieldsOfServer, type Field } from '../model/fields.ts';
import { kindText, meaningText, roleText } from '../model/wording.ts';
import { PacketButtons } from './messages.tsx';
import { ServerButtons } from './servers.tsx';
import type { RunProps } from './use-run.ts';

interface Content {
  readonly title: string;
  readonly quote?: string;
  readonly fields: readonly Field[];
  readonly buttons: JSX.Element;
}

export function Details(props: RunProps): JSX.Element | null {
  const content = contentOf(props);
  const card = useCardFocus(props, content !== undefined);
  if (content === undefined) return null;
  const { title, quote, fields, buttons } = content;
  return (
    <section class="card details" aria-label="Details" ref={card} tabIndex={-1}>
      <h2>
        {title}
        <button onClick={() => props.select(undefined)}>Close</button>
      </h2>
      {quote !== undefined && (
        <q>
          <UserText text={quote} />
        </q>
      )}
      {buttons}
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
    </section>
  );
}

/**
 * On a narrow screen, the card floats above everything but the player. It then takes the focus when it
 * opens, and closes when the focus moves to a control that it may cover.
 */
function useCardFocus({ selection, select }: RunProps, isShown: boolean): Ref<HTMLElement> {
  const card = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const isFloating = () => card.current && getComputedStyle(card.current).position === 'fixed';
    const closeIfLeft = ({ target }: FocusEvent): void => {
      if (isFloating() && !(target as Element).closest('.details, .player')) select(undefined);
    };
    if (isFloating()) card.current?.focus();
    document.addEventListener('focusin', closeIfLeft);
    return () => document.removeEventListener('focusin', closeIfLeft);
  }, [selection, isShown]);
  return card;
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
