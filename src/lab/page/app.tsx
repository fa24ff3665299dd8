/**
 * The root component. Each update is one poll of the cluster. The cluster's view draws
 * the latest or a past one. Actions are disabled while a past update is shown or the server
 * is unreachable.
 */

import type { JSX } from 'preact';
import { useCallback, useEffect, useState } from 'preact/hooks';

import { ActionsCard } from './draw/actions-card.tsx';
import { Header } from './draw/header.tsx';
import { healthOf, type PageHealth } from './draw/health.ts';
import { NodesCard } from './draw/nodes-card.tsx';
import { leaderShown } from './draw/node-view.ts';
import { SelectionCard } from './draw/selection-card.tsx';
import { TimeLine } from './draw/time-line.tsx';
import { asSentence, timeText } from './draw/format.ts';
import { useSize } from './draw/use-size.ts';
import { WritersCard } from './draw/writers-card.tsx';
import { Help } from './help.tsx';
import { updateAt } from './history.ts';
import { useActions, useAddress, useTheme, useWatched } from './hooks.ts';
import { KeyForm } from './key-form.tsx';
import { KeyBrowser } from './keys/key-browser.tsx';
import { Overview } from './overview/overview.tsx';
import { Stage } from './stage.tsx';
import { linkTo, VIEWS } from './state/address.ts';
import type { ClusterOverview, ActionRecord, DashboardUpdate } from './state/api-types.ts';
import { questionBefore } from './state/commands.ts';
import { isSame, type Selection } from './state/selection.ts';
import type { Server } from './state/server.ts';
import { Tour, useTourProgress, type TourProps } from './tour-guide.tsx';
import { useShortcuts } from './use-shortcuts.ts';
import type { Watched } from './watch.ts';

export const AWAY =
  'The dashboard has stopped. This page reconnects when you run “omnikv dashboard” again';
const REFUSED =
  'This page has no valid access token. Open the address that “omnikv dashboard” prints';

export function App({ server }: { readonly server: Server }): JSX.Element {
  const watched = useWatched(server);
  return watched.updates.length === 0 ? (
    <Waiting watched={watched} />
  ) : (
    <Views server={server} watched={watched} />
  );
}

function Views({ server, watched }: Pick<ClusterProps, 'server' | 'watched'>): JSX.Element {
  const latest = watched.updates.at(-1)!;
  const { address, go } = useAddress(
    latest.picture.gateways && !watched.isDemo ? 'Overview' : 'Cluster',
  );
  const { view } = address;
  const [pastMs, setPastMs] = useState<number | undefined>(undefined);
  const tour = useTourProgress(latest);
  const isLive = pastMs === undefined || view !== 'Cluster';
  const update = isLive ? latest : (updateAt(watched.updates, pastMs) ?? latest);
  const seek = (atMs: number | undefined) => {
    setPastMs(atMs === undefined || atMs >= latest.atMs ? undefined : atMs);
  };
  return (
    <>
      <Top watched={watched} update={update} isLive={isLive}>
        <nav aria-label="View">
          {VIEWS.map((name) => (
            <a
              key={name}
              href={linkTo(name === view ? address : { view: name })}
              aria-current={name === view && 'page'}
            >
              {name}
            </a>
          ))}
        </nav>
      </Top>
      {view === 'Overview' && <Overview server={server} updates={watched.updates} />}
      {view === 'Keys' && <KeyBrowser server={server} address={address} go={go} />}
      {view === 'Cluster' && (
        <Cluster
          server={server}
          watched={watched}
          update={update}
          isLive={isLive}
          seek={seek}
          tour={tour}
        />
      )}
    </>
  );
}

function Waiting({ watched }: { readonly watched: Watched }): JSX.Element {
  const { contact, directory } = watched;
  const sentence = { 'none yet': 'Connecting to the cluster', here: 'Connecting to the cluster' };
  return (
    <Header
      directory={directory}
      health={contact === 'lost' || contact === 'refused' ? 'away' : 'connecting'}
      sentence={{ ...sentence, lost: AWAY, refused: REFUSED }[contact]}
    />
  );
}

interface ClusterProps {
  readonly tour: TourProps['progress'];
  readonly server: Server;
  readonly watched: Watched;
  readonly update: DashboardUpdate;
  readonly isLive: boolean;
  readonly seek: (atMs: number | undefined) => void;
}

function Cluster(props: ClusterProps): JSX.Element {
  const { server, watched, update, isLive, seek } = props;
  const { notice, act, fail } = useActions(server);
  const { picture: overview } = update;
  const { selected, select } = useSelection(overview);
  const pid = selected?.kind === 'node' ? selected.pid : undefined;
  const [isHelpOpen, setHelpOpen] = useState(false);
  const { ref, size } = useSize<HTMLDivElement>();
  const canAct = isLive && watched.contact === 'here' && !watched.isReadOnly;
  const onAct = (words: readonly string[]) => void (isConfirmed(overview, words) && act(words));
  const help = () => setHelpOpen(true);
  useShortcuts({ overview, selected, canAct, onAct, seek, atMs: update.atMs, onHelp: help });
  const open = (item: Selection) => {
    select(item);
    document.querySelector<HTMLElement>('.selection button:not(:disabled)')?.focus();
  };
  return (
    <>
      <main>
        {watched.isDemo && (
          <Tour
            progress={props.tour}
            update={watched.updates.at(-1) ?? update}
            canAct={canAct}
            act={act}
          />
        )}
        <section class="card stage" aria-label="Cluster">
          <Stage
            update={update}
            selected={selected}
            notice={notice}
            canAct={canAct}
            onAct={onAct}
            onSelect={select}
            onOpen={open}
            onHelp={help}
          />
        </section>
        <aside>
          <NodesCard overview={overview} />
          <SelectionCard overview={overview} selected={selected} canAct={canAct} onAct={onAct}>
            {pid !== undefined && <KeyForm key={pid} pid={pid} canAct={canAct} act={act} />}
          </SelectionCard>
          <Activity {...props} canAct={canAct} fail={fail} />
        </aside>
        <div class="history" ref={ref}>
          <TimeLine
            updates={watched.updates}
            shown={update}
            isLive={isLive}
            onSeek={seek}
            width={plotWidth(size.width)}
          />
        </div>
      </main>
      <Help isOpen={isHelpOpen} onClose={() => setHelpOpen(false)} />
    </>
  );
}

function isConfirmed(overview: ClusterOverview, words: readonly string[]): boolean {
  const question = questionBefore(overview, words);
  return question === undefined || confirm(question);
}

/** The test writers and the action history. */
function Activity(props: ClusterProps & WritersProps): JSX.Element {
  const { server, watched, update, canAct, fail } = props;
  if (watched.isReadOnly) return <p class="card empty">This dashboard is read-only.</p>;
  const canSave = watched.contact === 'here';
  return (
    <>
      <Writers server={server} update={update} canAct={canAct} fail={fail} />
      <ActionHistory server={server} fail={fail} actions={watched.actions} canSave={canSave} />
    </>
  );
}

/** Subtracts the padding and the columns beside the plot (see `.time-line` in page.css). */
function plotWidth(cardWidth: number): number {
  return Math.max(cardWidth - (cardWidth < 600 ? 34 : 34 + 88 + 64 + 24), 100);
}

interface TopProps {
  readonly children: JSX.Element;
  readonly watched: Watched;
  readonly update: DashboardUpdate;
  readonly isLive: boolean;
}

function Top({ watched: { contact, directory }, update, isLive, children }: TopProps): JSX.Element {
  const { theme, change } = useTheme();
  useEffect(() => {
    document.title = `omnikv ${directory}`;
  }, [directory]);
  const health: PageHealth = contact === 'here' || !isLive ? healthOf(update) : 'away';
  const present = {
    'none yet': update.sentence,
    here: update.sentence,
    lost: AWAY,
    refused: REFUSED,
  };
  const sentence = isLive
    ? present[contact]
    : `${timeText(update.atMs)}: ${asSentence(update.sentence)}`;
  return (
    <>
      <Header directory={directory} health={health} sentence={sentence}>
        {children}
        <button type="button" class="theme" title={`Theme: ${theme}`} onClick={change}>
          <svg viewBox="0 0 16 16" aria-hidden="true">
            <circle cx="8" cy="8" r="6" />
            <path d="M 8 2a6 6 0 0 1 0 12Z" />
          </svg>
          <span class="unseen">{`Theme: ${theme}`}</span>
        </button>
      </Header>
      <Announcer sentence={asSentence(sentence)} />
    </>
  );
}

const SAY_EVERY_MS = 3_000;

/** Announces changes of the summary to screen readers, at most once every three seconds. */
function Announcer({ sentence }: { readonly sentence: string }): JSX.Element {
  const [said, setSaid] = useState({ text: sentence, atMs: 0 });
  useEffect(() => {
    if (said.text === sentence) return undefined;
    const waitMs = Math.max(said.atMs + SAY_EVERY_MS - Date.now(), 0);
    const timer = setTimeout(() => setSaid({ text: sentence, atMs: Date.now() }), waitMs);
    return () => clearTimeout(timer);
  }, [sentence, said]);
  return (
    <p class="unseen" role="status">
      {said.text}
    </p>
  );
}

/** Nothing is selected until the user chooses, because a single key then injects a fault there. */
function useSelection(overview: ClusterOverview) {
  const pids = [...overview.nodes, ...overview.outsiders].map(({ pid }) => pid);
  const [selected, select] = useState<Selection | undefined>(undefined);
  const ends = selected?.kind === 'link' ? [selected.a, selected.b] : [selected?.pid];
  const isThere = ends.every((end) => pids.some((pid) => pid === end));
  const choose = useCallback((next: Selection) => {
    select((before) => (isSame(before, next) ? before : next));
  }, []);
  return { selected: isThere ? selected : undefined, select: choose };
}

interface WritersProps {
  readonly server: Server;
  readonly update: DashboardUpdate;
  readonly canAct: boolean;
  readonly fail: (error: unknown) => void;
}

function Writers({ server, update, canAct, fail }: WritersProps): JSX.Element {
  const pids = update.picture.nodes.map(({ pid }) => pid);
  const [chosen, setChosen] = useState<readonly number[]>(() => {
    const leader = leaderShown(update.picture) ?? pids[0];
    return [leader, pids.findLast((pid) => pid !== leader)].filter((pid) => pid !== undefined);
  });
  // Another page may have started writers (test clients that write continuously) at other nodes.
  const running = update.writers.map(({ node }) => node);
  const areChosen =
    running.length === chosen.length && running.every((pid) => chosen.includes(pid));
  return (
    <WritersCard
      writers={update.writers}
      places={running.length === 0 || areChosen ? chosen : running}
      pids={pids}
      canAct={canAct}
      onPlace={setChosen}
      onWrite={(nodes) => void server.writers({ nodes }).catch(fail)}
    />
  );
}

interface ActionHistoryProps {
  readonly server: Server;
  readonly actions: readonly ActionRecord[];
  readonly canSave: boolean;
  readonly fail: (error: unknown) => void;
}

function ActionHistory({ server, actions, canSave, fail }: ActionHistoryProps): JSX.Element {
  const [copied, setCopied] = useState<number | undefined>(undefined);
  const copy = async ({ id, command }: ActionRecord) => {
    await navigator.clipboard.writeText(command);
    setCopied(id);
  };
  const save = async () => {
    const { name, text } = await server.test();
    const link = document.createElement('a');
    link.href = URL.createObjectURL(new Blob([text], { type: 'text/plain' }));
    link.download = name;
    link.click();
    URL.revokeObjectURL(link.href);
  };
  return (
    <ActionsCard
      actions={actions}
      copied={copied}
      canSave={canSave}
      onCopy={(action) => void copy(action).catch(fail)}
      onSave={() => void save().catch(fail)}
    />
  );
}
