/** `omnikv rescue` in a directory without a node, from a backup, an archive or copies of nodes. */

import { advice, omnikv } from '../../base/advice/index.js';
import { formatEndpoint, parseTcpEndpoint } from '../../base/endpoint.js';
import { OmnikvError } from '../../base/errors.js';
import type { ClusterLayout } from '../../io/config/cluster-layout.js';
import { realScheduler, sleep } from '../../io/platform/node/real-time.js';
import { presentsCertificate } from '../../io/transport/port/probe.js';
import { requireSwappable, RescueHold } from '../../management/cluster/index.js';
import { stopIfAborted } from '../backup/ended.js';
import { readNodes } from '../backup/node-source.js';
import { backupSource, type StateSource } from '../backup/state-source.js';
import { isArchiveLocation, isBucketUrl } from '../object-store/index.js';
import { ArchiveWatch, UNLOCATED } from './archive-watch.js';
import { restartOfEmpty } from './local-node.js';
import { PROBE_TIMEOUT_MS } from './member-watch.js';
import { chooseSource, loadState, type LoadedState } from './newest-state.js';
import type { RescueOptions, Restored, Sources } from './options.js';
import { planRescue } from './plan.js';
import { lacksSources, notRescued, refusalOf } from './refusals.js';
import { replaceNode } from './replace-node.js';
import { hasBucketVariables } from './secrets.js';

const POLL_MS = 1_000;
/** Without a node, nothing is known about the members until a source has been read. */
const NO_MEMBERS = {
  membership: { members: [], readQuorumSize: 1, writeQuorumSize: 1 },
  hasLeader: false,
  nodes: [],
  agreedTo: undefined,
  lacksSource: false,
};

export interface EmptyRescueOptions extends RescueOptions {
  /** Selects one of the archives at a location. */
  readonly clusterId: string | undefined;
}

export async function rescueEmpty(
  layout: ClusterLayout,
  options: EmptyRescueOptions,
): Promise<Restored> {
  const { archive, from, network, authority, operator, signal, clusterId } = options;
  if ((archive === undefined && from.length === 0) || !network || !authority)
    throw incomplete(layout, options);
  requireSwappable(layout.directory);
  const isLocked = archive !== undefined && isBucketUrl(archive) && !hasBucketVariables();
  const key = (isLocked ? await operator.askForAccess([archive]) : undefined) ?? options.key;
  const archives = new ArchiveWatch({ key, clusterId, ignored: [] });
  const { source, warnings, sources, isArchived } = await readSource(archives, { ...options, key });
  try {
    if (isArchived && !sources.hasArchive && !options.skipsUnreadable)
      throw lacksSources([UNLOCATED], layout.directory);
    const addresses = addressesIn(source);
    const check = (): Promise<void> => requireSilence(archives, addresses, options);
    await check();
    await operator.confirm({ kind: 'restore', loss: undefined, sources });
    const restart = restartOfEmpty(layout);
    const hold = await RescueHold.take(layout.directory);
    const target = { layout, oldClusterId: undefined, like: undefined, network, authority };
    const report = await replaceNode(hold, source, { ...target, signal, check }).finally(() =>
      hold.release(),
    );
    const others = addresses.filter((address) => address !== formatEndpoint(network.advertise));
    return { kind: 'restored', report, sources, warnings, restart, others };
  } finally {
    source.close();
  }
}

async function readSource(
  archives: ArchiveWatch,
  { archive, from, key, operator }: RescueOptions,
): Promise<LoadedState & { readonly sources: Sources }> {
  const alone = { copied: undefined, skipped: [] };
  if (archive !== undefined && !(await isArchiveLocation(archive))) {
    if (from.length > 0)
      throw notRescued(`--from can be compared only with an archive, and ${archive} is none`);
    const sources = { ...alone, ends: [], path: archive, hasArchive: false };
    return { source: await backupSource(archive, key), warnings: [], isArchived: false, sources };
  }
  await archives.open({ locations: [], hasUnlocated: false }, archive);
  const nodes = await readNodes(from);
  const choice = await chooseSource(nodes, archives.newest);
  const { ends, path } = choice;
  operator.onStep(`reading ${path}`);
  const sources = { ...alone, ends, path, hasArchive: archive !== undefined };
  return { ...(await loadState(choice, nodes)), sources };
}

/** The addresses of the members, as the source last knew them. */
function addressesIn(source: StateSource): readonly string[] {
  const [head] = source.parts();
  if (head?.kind !== 'head') return [];
  const isMember = (pid: number): boolean => head.configuration?.members.includes(pid) !== false;
  const members = (head.access?.nodes ?? []).filter(({ pid }) => isMember(pid));
  return members.flatMap(({ address }) => address ?? []);
}

async function requireSilence(
  archives: ArchiveWatch,
  addresses: readonly string[],
  { silenceMs, signal, operator }: RescueOptions,
): Promise<void> {
  for (;;) {
    const answers = await Promise.all(
      addresses.map((address) =>
        presentsCertificate(parseTcpEndpoint(address), realScheduler, PROBE_TIMEOUT_MS),
      ),
    );
    const alive = addresses.find((_, at) => answers[at]);
    if (alive !== undefined) {
      throw notRescued(
        `an omnikv node answers at ${alive}, the address of a member, so that host is not lost`,
        { kind: 'rescueOn', host: parseTcpEndpoint(alive).host },
      );
    }
    const plan = planRescue({ ...NO_MEMBERS, archives: await archives.poll() }, silenceMs);
    stopIfAborted(signal, 'rescue');
    if (plan.kind === 'restore') return;
    if (plan.kind !== 'wait') throw refusalOf(plan, new Map());
    operator.onStep(`watching the archive for ${Math.ceil(plan.waitMs / 1_000)} s more`);
    await sleep(Math.min(plan.waitMs, POLL_MS));
  }
}

function incomplete({ directory }: ClusterLayout, options: RescueOptions): OmnikvError {
  const missing = [
    options.archive === undefined && options.from.length === 0 && 'an archive or a backup file',
    options.network === undefined && "this host's address, as --advertise",
    options.authority === undefined && 'the saved tls/, as --keep-authority DIR or with --stdin',
  ].filter(Boolean);
  const message = `${directory} has no node, so a rescue here needs ${missing.join('; and ')}`;
  return new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [
      'If a node has survived, run the command in its cluster directory.',
      omnikv`rescue ARCHIVE --advertise HOST --keep-authority DIR`,
      advice`Without the saved tls/, ${omnikv`restore ARCHIVE --nodes 1 --listen HOST --keep-users`} creates a cluster that every client must join again.`,
    ],
  });
}
