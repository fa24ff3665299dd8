/** The databases and their largest prefixes. A click opens or closes a row, and lists its keys. */

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { bytesText, countText } from '../draw/format.ts';
import { UserText } from '../draw/user-text.tsx';
import type { Address, Go } from '../state/address.ts';
import type { Server } from '../state/server.ts';
import { usePolled } from '../state/use-polled.ts';
import { filterOfPrefix } from './filter.ts';
import { Problem, SurveyNote } from './parts.tsx';

export interface FilterProps {
  readonly address: Address;
  readonly go: Go;
}

export function PrefixTree({ server, address, go }: FilterProps & { server: Server }): JSX.Element {
  const [wanted, setWanted] = useState({ toggled: [] as string[] });
  const polled = usePolled(server, 'tree', wanted);
  const tree = polled.last?.answer;
  const rows = tree?.rows.map((row) => {
    const { db, prefix, depth } = row;
    const id = `${db} ${prefix}`;
    const isToggled = wanted.toggled.includes(id);
    const isOpen = isToggled !== (depth === 0);
    const filter = filterOfPrefix(prefix);
    const isListed = address.listedDb === db && (address.filter ?? '') === filter;
    const choose = () => {
      const others = wanted.toggled.filter((other) => other !== id);
      if (isListed || !isOpen) setWanted({ toggled: isToggled ? others : [...others, id] });
      go({ ...address, filter, listedDb: db });
    };
    const mark = row.isLowerBound ? '≥ ' : '';
    return (
      <button
        key={id}
        type="button"
        style={{ '--depth': depth }}
        aria-expanded={row.hasChildren ? isOpen : undefined}
        aria-current={isListed}
        onClick={choose}
      >
        {depth === 0 ? <b>{`Database ${db}`}</b> : <UserText text={/[^:/]*.$/.exec(prefix)![0]} />}
        <small>{mark + countText(row.keyCount)}</small>
        <small>{mark + bytesText(row.sizeBytes)}</small>
      </button>
    );
  });
  return (
    <section class="card tree" aria-label="Prefixes">
      <h2>Prefixes {tree && <SurveyNote {...tree.survey} />}</h2>
      <Problem {...polled} />
      {rows}
      {tree?.rows.some((row) => row.hasUnlisted) && (
        <p class="empty">Only the largest prefixes are listed.</p>
      )}
    </section>
  );
}
