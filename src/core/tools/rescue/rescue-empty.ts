/** `omnikv rescue` in a directory without a node, from a backup, an archive or copies of nodes. */

import { advice, again, omnikv } from '../../base/advice/index.js';
import { formatEndpoint, parseTcpEndpoint } from '../../base/endpoint.js';
import { OmnikvError } from '../../base/errors.js';
import type { ClusterLayout } from '../../io/config/cluster-layout.js';
import { nowMs, realScheduler, sleep } from '../../io/platform/node/real-time.js';
import { probeAddress } from '../../io/transport/port/probe.js';
import { requireSwappable, RescueHold } from '../../management/cluster/index.js';
import { stopIfAborted } from '../backup/ended.js';
import type { StateSource } from '../backup/state-source.js';
import { ArchiverReports } from './archiver-reports.js';
import { restartOfEmpty } from './local-node.js';
import { PROBE_TIMEOUT_MS } from './member-watch.js';
import { namedSources, type RescueOptions, type Restored } from './options.js';
import { planRescue } from './plan.js';
import { nothingReadable, notRescued, refusalOf, rescueOn, type Situation } from './refusals.js';
import { replaceNodes } from './replace-nodes.js';
import { RescueSources } from './sources.js';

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
  const { archive, from, network, authority, operator, signal } = options;
  if ((archive === undefined && from.length === 0) || !network || !authority)
    throw incomplete(layout, options);
  requireSwappable(layout.directory, {
    nodeCount: 1,
    hasAuthority: true,
    sources: namedSources(options),
  });
  const reports = new ArchiverReports(nowMs);
  const found = await RescueSources.open({ ...options, reports, ignored: [], areNeeded: true });
  const situation = (): Situation => ({
    options,
    layout,
    hosts: new Map(),
    unreadable: found.unreadable,
  });
  const requireReadable = (): void => {
    if (found.unreadable.length > 0 && !options.skipsUnreadable)
      throw refusalOf({ kind: 'lacksSource' }, situation());
  };
  await found.poll();
  await found.choose([]);
  requireReadable();
  // The archiver may store its last entries during the silence, so the state is loaded after it.
  await awaitQuiet(found, situation());
  const choice = await found.choose([]);
  if (choice === undefined) throw nothingReadable();
  operator.onStep(`reading ${choice.path}`);
  const { source, warnings } = await choice.load();
  try {
    requireReadable();
    const addresses = addressesIn(source);
    const check = (): Promise<void> => requireSilence(found, addresses, situation());
    await check();
    const sources = found.describe(choice);
    await operator.confirm({ kind: 'restore', loss: undefined, sources, nodeCount: 1 });
    const own = formatEndpoint(network.advertise);
    const others = addresses.flatMap((address) => (address === own ? [] : { address }));
    const place = { layout, oldClusterId: undefined, nodes: [{ network }], authority, others };
    const target = { ...place, restart: restartOfEmpty(layout), signal, check };
    const hold = await RescueHold.take(layout.directory);
    return await replaceNodes(hold, { source, sources, warnings }, target).finally(() =>
      hold.release(),
    );
  } finally {
    source.close();
  }
}

/** The addresses of the members, as the source last knew them. */
function addressesIn(source: StateSource): readonly string[] {
  const [head] = source.parts();
  if (head?.kind !== 'head') return [];
  const isMember = (pid: number): boolean => head.configuration?.members.includes(pid) !== false;
  const members = (head.access?.nodes ?? []).filter(({ pid }) => isMember(pid));
  return members.flatMap(({ address }) => address ?? []);
}

async function planOf(sources: RescueSources, { silenceMs, signal }: RescueOptions) {
  const archives = await sources.poll();
  stopIfAborted(signal, 'rescue');
  return planRescue({ ...NO_MEMBERS, archives }, silenceMs);
}

async function awaitQuiet(sources: RescueSources, situation: Situation): Promise<void> {
  const { options } = situation;
  for (;;) {
    const plan = await planOf(sources, options);
    if (plan.kind === 'restore') return;
    if (plan.kind !== 'wait') throw refusalOf(plan, situation);
    options.operator.onStep(`watching the archive for ${Math.ceil(plan.waitMs / 1_000)} s more`);
    await sleep(Math.min(plan.waitMs, POLL_MS));
  }
}

async function requireSilence(
  sources: RescueSources,
  addresses: readonly string[],
  situation: Situation,
): Promise<void> {
  const answers = await Promise.all(
    addresses.map((address) =>
      probeAddress(parseTcpEndpoint(address), realScheduler, PROBE_TIMEOUT_MS),
    ),
  );
  const alive = addresses[answers.indexOf('certificate')];
  if (alive !== undefined) {
    throw notRescued(
      `an omnikv node answers at ${alive}, the address of a member, so that host is not lost`,
      ...rescueOn(parseTcpEndpoint(alive).host, situation.options),
    );
  }
  const plan = await planOf(sources, situation.options);
  if (plan.kind !== 'restore') throw refusalOf(plan, situation);
}

function incomplete({ directory }: ClusterLayout, options: RescueOptions): OmnikvError {
  const { archive, from, network, authority } = options;
  const lacksSource = archive === undefined && from.length === 0;
  const needs = [
    lacksSource && 'an archive or a backup file',
    !network && "this host's address, as --advertise",
    !authority && 'the saved tls/, as --keep-authority DIR or with --stdin',
  ]
    .filter(Boolean)
    .join('; and ');
  const flags = {
    advertise: network ? undefined : 'HOST',
    'keep-authority': authority ? undefined : 'DIR',
  };
  const sources = [
    ...(lacksSource ? ['ARCHIVE'] : archive === undefined ? [] : [archive]),
    ...from.flatMap((path) => ['--from', path]),
  ];
  const address = network
    ? ['--listen', formatEndpoint(network.listen), '--advertise', formatEndpoint(network.advertise)]
    : ['--listen', 'HOST'];
  const restore = advice`Without the saved tls/, a restore creates a cluster that every client must join again: ${omnikv`restore ${sources} --nodes 1 ${address} --keep-users`}`;
  return new OmnikvError(
    'OMNIKV_USAGE',
    `${directory} has no node, so a rescue here needs ${needs}`,
    {
      suggestions: [
        'If a node has survived, run the command in its cluster directory.',
        again(flags, lacksSource ? { args: ['ARCHIVE'] } : {}),
        ...(authority ? [] : [restore]),
      ],
    },
  );
}
