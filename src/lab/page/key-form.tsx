/** A form that puts or gets a key through the selected node, and shows the response. */

import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';

import { UserText } from './draw/user-text.tsx';
import { getWords, putWords } from './state/commands.ts';
import type { Act } from './hooks.ts';

export interface KeyFormProps {
  readonly pid: number;
  readonly canAct: boolean;
  readonly act: Act;
}

export function KeyForm({ pid, canAct, act }: KeyFormProps): JSX.Element {
  const [key, setKey] = useState('greeting');
  const [value, setValue] = useState('hello');
  const [ttl, setTtl] = useState('');
  const [answer, setAnswer] = useState('');
  const latest = useRef<readonly string[]>([]);
  const run = async (words: readonly string[]) => {
    setAnswer('…');
    latest.current = words;
    const action = await act(words);
    if (latest.current !== words) return;
    const said = action?.answer ?? '';
    if (action === undefined) setAnswer('');
    else
      setAnswer(
        action.state === 'failed'
          ? `✕ ${said}`
          : said || (words[0] === 'get' ? '(empty value)' : '✓ done'),
      );
  };
  const isReady = canAct && key !== '';
  return (
    <form
      class="key-form"
      aria-label={`Put or get a key through node ${pid}`}
      onSubmit={(event) => {
        event.preventDefault();
        void run(putWords(pid, key, value, ttl === '' ? undefined : Number(ttl)));
      }}
    >
      <TextField label="Key" value={key} onInput={setKey} />
      <TextField label="Value" value={value} onInput={setValue} />
      <input
        type="number"
        min={1}
        aria-label="TTL in seconds (optional)"
        title="The key expires after this many seconds. Leave it empty to keep the key."
        placeholder="TTL (s)"
        value={ttl}
        onInput={(event) => setTtl(event.currentTarget.value)}
      />
      <div class="result">
        <button type="submit" disabled={!isReady}>
          Put
        </button>
        <button type="button" disabled={!isReady} onClick={() => void run(getWords(pid, key))}>
          Get
        </button>
        <output>
          <UserText text={answer} />
        </output>
      </div>
    </form>
  );
}

interface TextFieldProps {
  readonly label: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
}

function TextField({ label, value, onInput }: TextFieldProps): JSX.Element {
  return (
    <input
      aria-label={label}
      placeholder={label}
      value={value}
      spellcheck={false}
      autocomplete="off"
      onInput={(event) => onInput(event.currentTarget.value)}
    />
  );
}
