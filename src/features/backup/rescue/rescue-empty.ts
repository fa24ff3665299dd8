/** `omnikv rescue` in a directory without a node, from a backup, an archive or copies of nodes. */

import { again } from '../../../core/base/advice/index.ts';
import { formatEndpoint, parseTcpEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { nowMs, realScheduler, sleep } from '../../../core/base/platform/node/real-time.ts';
import { placeAt } from '../../../core/cluster/directory/find-cluster.ts';
import { probeAddress } from '../../hosts/port/probe.ts';
import { requireSwappable, RescueHold } from './rescue-hold.ts';
import { stopIfAborted } from '../snapshots/ended.ts';
import type { StateSource } from '../snapshots/state-source.ts';
import { ArchiverReports } from './archiver-reports.ts';
import { restartOfEmpty } from './local-node.ts';
import { PROBE_TIMEOUT_MS } from './member-watch.ts';
import { namedSources, type RescueOptions, type Restored } from './options.ts';
import { planRescue } from './plan.ts';
import {
  nothingReadable,
  notRescued,
  refusalOf,
  requireOwnAuthority,
  rescueOn,
  withNewAuthority,
  type Situation,
} from './refusals.ts';
import { replaceNodes } from './replace-nodes.ts';
import { RescueSources } from './sources.ts';

const POLL_MS = 1_000;
/** Without a node, nothing is known about the members until a source has been read. */
export const NO_MEMBERS = {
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
  const { network, isAuthorityNew, operator, signal } = options;
  requireInputs(layout, options, { needsAddress: true });
  const here = placeAt(layout.directory, options.features);
  requireSwappable(here, {
    nodeCount: 1,
    hasAuthority: true,
    sources: namedSources(options),
  });
  const { found, source, sources, warnings } = await loadNewest(layout, options, awaitQuiet);
  try {
    // The operator learns of a retired or foreign authority before the question.
    const intent = { path: sources.path, network, nodeCount: 1, replacesNodes: false };
    requireOwnAuthority(source, options.authority, intent);
    const addresses = addressesIn(source);
    const check = () => requireSilence(found, addresses, situationOf(found, layout, options));
    await check();
    const proposal = { loss: undefined, sources, nodeCount: 1, isAuthorityNew };
    await operator.confirm({ kind: 'restore', ...proposal });
    const own = formatEndpoint(network!.advertise);
    const others = addresses.flatMap((address) => (address === own ? [] : { address }));
    const authority = options.authority ?? ('new' as const);
    const place = { layout, oldClusterId: undefined, nodes: [{ network }], authority, others };
    const target = { ...place, restart: restartOfEmpty(layout), signal, check };
    const hold = await RescueHold.take(here);
    return await replaceNodes(hold, { source, sources, warnings }, target).finally(() =>
      hold.release(),
    );
  } finally {
    source.close();
  }
}

/**
 * Opens and checks the sources, and loads the newest. A rehearsal shares this, so that it fails wherever
 * the rescue would. `settle` throws if the archives forbid a rescue. The caller closes the source.
 */
export async function loadNewest(
  layout: ClusterLayout,
  options: EmptyRescueOptions,
  settle: (sources: RescueSources, situation: Situation) => Promise<void>,
) {
  const reports = new ArchiverReports(nowMs);
  const found = await RescueSources.open({ ...options, reports, ignored: [], areNeeded: true });
  const requireReadable = (): void => {
    if (found.unreadable.length > 0 && !options.skipsUnreadable)
      throw refusalOf({ kind: 'lacksSource' }, situationOf(found, layout, options));
  };
  await found.poll();
  await found.choose([]);
  requireReadable();
  // The archiver may store its last entries during the silence, so the state is loaded after it.
  await settle(found, situationOf(found, layout, options));
  const choice = await found.choose([]);
  if (choice === undefined) throw nothingReadable();
  options.operator.onStep(`reading ${choice.path}`);
  const { source, warnings } = await choice.load();
  try {
    requireReadable();
  } catch (error) {
    source.close();
    throw error;
  }
  return { found, source, sources: found.describe(choice), warnings };
}

function situationOf(
  found: RescueSources,
  layout: ClusterLayout,
  options: RescueOptions,
): Situation {
  return { options, layout, hosts: new Map(), unreadable: found.unreadable };
}

/** The addresses of the members, as the source last knew them. */
export function addressesIn(source: StateSource): readonly string[] {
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

export function requireInputs(
  { directory }: ClusterLayout,
  options: RescueOptions,
  { needsAddress }: { readonly needsAddress: boolean },
): void {
  const lacksSource = namedSources(options).length === 0;
  const lacksAddress = needsAddress && options.network === undefined;
  const lacksAuthority = options.authority === undefined && !options.isAuthorityNew;
  const needs = [
    lacksSource && 'an archive or a backup file',
    lacksAddress && "this host's address, as --advertise",
    lacksAuthority && 'the saved tls/, as --keep-authority DIR or with --stdin',
  ].filter(Boolean);
  if (needs.length === 0) return;
  const advertise = lacksAddress ? 'HOST' : undefined;
  const args = lacksSource ? { args: ['ARCHIVE'] } : {};
  const subject = needsAddress
    ? `${directory} has no node, so a rescue here`
    : "a rehearsal uses none of a node's files, so it";
  const renewing = again({ advertise, 'new-authority': true }, args);
  throw new OmnikvError('OMNIKV_USAGE', `${subject} needs ${needs.join('; and ')}`, {
    suggestions: [
      ...(needsAddress
        ? ['If a node has survived, run the command in its cluster directory.']
        : []),
      again({ advertise, 'keep-authority': lacksAuthority ? 'DIR' : undefined }, args),
      ...(lacksAuthority ? [withNewAuthority(renewing)] : []),
    ],
  });
}
