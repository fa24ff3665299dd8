import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { MAX_TEXT_LENGTH } from '../model/moves.ts';
import type { RunProps } from './use-run.ts';

export function PutForm({ frame, play }: RunProps): JSX.Element {
  const [entry, setEntry] = useState({ key: 'x', value: '1' });
  const [pid, setPid] = useState(1);
  const submit = (event: Event) => {
    event.preventDefault();
    // An address cannot hold half of a surrogate pair.
    play({ kind: 'put', pid, key: entry.key.toWellFormed(), value: entry.value.toWellFormed() });
  };
  const field = (name: keyof typeof entry) => (
    <input
      aria-label={name}
      placeholder={name}
      required
      autocapitalize="off"
      maxLength={MAX_TEXT_LENGTH}
      value={entry[name]}
      onInput={({ currentTarget }) => setEntry({ ...entry, [name]: currentTarget.value })}
    />
  );
  return (
    <form class="bar" onSubmit={submit}>
      {field('key')}={field('value')}
      <select
        aria-label="Server"
        value={pid}
        onChange={({ currentTarget }) => setPid(Number(currentTarget.value))}
      >
        {frame.servers.map((server) => (
          <option key={server.pid} value={server.pid}>{`at server ${server.pid}`}</option>
        ))}
      </select>
      <button>Put</button>
      <small>
        Click a server or a message to inspect it, or a link to cut it. A ring fills as an election
        nears.
      </small>
    </form>
  );
}
