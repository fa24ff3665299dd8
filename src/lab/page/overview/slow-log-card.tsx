/** The leader's slowest recent commands. A click on a row shows the whole command. */

import type { JSX } from 'preact';

import type { SlowEntry, ValuePreview } from '../../dashboard/key-listing.ts';
import { millisecondsText, timeText } from '../draw/format.ts';
import { Preview } from '../keys/previews.tsx';

export function SlowLogCard({
  entries,
}: {
  entries: readonly SlowEntry[] | undefined;
}): JSX.Element {
  return (
    <section class="card slow-log">
      <h2>Slow log</h2>
      {entries?.length === 0 && <p class="empty">The leader has logged no slow command.</p>}
      <ol>
        {entries?.map(({ id, atMs, durationMs, args }) => (
          <li key={id}>
            <small>{timeText(atMs)}</small>
            <details>
              <summary>{summaryOf(args)}</summary>
              <p>{wordsOf(args)}</p>
            </details>
            <b>{millisecondsText(durationMs)}</b>
          </li>
        ))}
      </ol>
    </section>
  );
}

/** The hash or the source of a script would fill the row, and says less than its keys do. */
function summaryOf(args: readonly ValuePreview[]) {
  const [command, , keyCount, ...rest] = args;
  if (!/^eval(?:sha)?(?:_ro)?$/i.test(command?.text ?? '')) return wordsOf(args);
  const keys = rest.slice(0, Math.max(0, Number(keyCount?.text)));
  return keys.length === 0 ? wordsOf(args) : ['script on ', ...wordsOf(keys)];
}

function wordsOf(words: readonly ValuePreview[]) {
  return words.map((value, at) => [<Preview key={at} value={value} isQuoted={false} />, ' ']);
}
