/** The errors with which a rescue stops before it has changed anything. */

import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

import {
  advice,
  again,
  elsewhere,
  omnikv,
  startNodes,
  stopNodes,
  type Advice,
} from '../../../core/base/advice/index.ts';
import { formatEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import type { Authority } from '../../hosts/certificates/index.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import type { NetworkConfig } from '../../../core/config/network-config.ts';
import { nodesWithHosts } from '../../../core/admin/index.ts';
import { isForeignAuthority } from '../snapshots/kept-authority.ts';
import type { StateSource } from '../snapshots/state-source.ts';
import { isBucketUrl } from '../object-store/index.ts';
import type { UnreadableSource } from './archive-watch.ts';
import type { RescueOptions } from './options.ts';
import type { RescuePlan } from './plan.ts';

/** What a refusal needs in order to print its commands with real values. */
export interface Situation {
  readonly options: RescueOptions;
  readonly layout: ClusterLayout;
  readonly hosts: ReadonlyMap<number, string>;
  readonly unreadable: readonly UnreadableSource[];
  /** Undefined if the directory has no node. */
  readonly ownNetwork?: () => NetworkConfig | undefined;
}

export const TAKE_OVER = advice`If that host is lost too, keep it off, and run: ${again({ 'take-over': true })}`;

export function withNewAuthority(command: Advice): Advice {
  return advice`Without the current tls/, every client with a certificate must join again, but the data and the Redis users stay. For that, give the same input to: ${command}`;
}

export const WITH_NEW_AUTHORITY = withNewAuthority(
  again({ 'keep-authority': false, 'new-authority': true }),
);

/** What a rescue was about to create, and from which source. */
interface Intent {
  readonly path: string;
  /** The addresses of the first node. */
  readonly network: NetworkConfig | undefined;
  readonly nodeCount: number;
  readonly replacesNodes: boolean;
}

/** The rescue has compared the sources already, so this command names only the newest. */
function asRestore({ path, network, nodeCount, replacesNodes }: Intent): Advice {
  const isNode = existsSync(join(path, 'IDENTITY'));
  const flags = {
    ...(isNode && { from: path, 'skip-archive': true }),
    nodes: nodeCount,
    listen: network && formatEndpoint(network.listen),
    advertise: network && formatEndpoint(network.advertise),
    'keep-users': true,
    'keep-clients': true,
    'replace-cluster': true,
    force: replacesNodes,
  };
  const keep = ['dir', 'keep-authority', ...(isNode ? [] : ['key-file', 'cluster'])];
  return again(flags, { name: 'restore', args: isNode ? [] : [path], keep });
}

/** With another cluster's authority, no client could follow, and that cluster's hosts could act as nodes of this one. */
export function requireOwnAuthority(
  source: StateSource,
  authority: Authority | undefined,
  intent: Intent,
): void {
  if (!isForeignAuthority({ source, authority, withoutAuthority: WITH_NEW_AUTHORITY })) return;
  const message =
    "nothing was changed: the saved tls/ is not known to be this cluster's, so it would lock out the clients";
  throw new OmnikvError('OMNIKV_NO_CREDENTIALS', message, {
    suggestions: [
      "Use this cluster's latest copy of tls/, with which the clients keep working.",
      WITH_NEW_AUTHORITY,
      advice`If you are sure that the cluster has used this authority, restore it. Instead of --stdin, that takes --keep-authority and --key-file: ${asRestore(intent)}`,
    ],
  });
}

export function notRescued(reason: string, ...suggestions: readonly Advice[]): OmnikvError {
  return new OmnikvError('OMNIKV_NOT_RESCUED', `nothing was changed: ${reason}`, { suggestions });
}

/** Also covers the plans that would go on, for a command whose operator has confirmed another one. */
export function refusalOf(plan: RescuePlan, situation: Situation): OmnikvError {
  const { hosts, options, layout, unreadable } = situation;
  const name = (...pids: readonly number[]): string => nodesWithHosts(pids, hosts);
  switch (plan.kind) {
    case 'healthy':
      return notRescued('the cluster has a leader again', omnikv`status`);
    case 'quorum':
      return notRescued('enough members run to elect a leader', omnikv`why`);
    case 'alive':
      return notRescued(
        `an omnikv node answers at the address of ${name(plan.pid)}, so that host is not lost`,
        advice`The cluster may have gone on there. Check on that host: ${elsewhere(omnikv`status`)}`,
        advice`If that node has only begun to replace a damaged one, and is no member yet, stop it and keep its files. Then: ${again()}`,
      );
    case 'growing':
      return notRescued(
        `the archive ${plan.location} still grows, so the other members serve and this host is only cut off`,
        'Repair the network, which loses nothing.',
        advice`If you stop the other members for good instead, then run: ${again()}`,
      );
    case 'replaced':
      return notRescued(
        `the restored cluster ${plan.successorId} has already replaced this one, and continues the archive ${plan.location}`,
        advice`If that cluster runs, ${{ kind: 'rejoin' }}`,
        ...rescueSuccessor(plan, situation),
      );
    case 'start':
      return notRescued(
        `no write is lost if ${name(...plan.pids)} runs`,
        startNodes(...plan.pids),
        again(),
      );
    case 'busy':
      return notRescued(`${name(plan.pid)} runs, but gives no status`, omnikv`why`);
    case 'elsewhere':
      return plan.isAgreed
        ? notRescued(
            `this node has agreed to a rescue on the host of ${name(plan.pid)}`,
            'Repeat the same command there, which completes that rescue or begins it again.',
            TAKE_OVER,
          )
        : notRescued(
            `${name(plan.pid)} has survived too, and its log is at least as new`,
            ...rescueOn(hosts.get(plan.pid) ?? `the host of node ${plan.pid}`, options),
          );
    case 'wait':
      return notRescued('a missing member or an archive has just given a sign of life', again());
    case 'lacksSource':
      return lacksSources(unreadable, layout.directory, options.from);
    case 'abandon':
    case 'restore':
      return notRescued('the members that answer have changed meanwhile', again());
  }
}

export function damagedBesideSurvivor(
  { name, problem }: UnreadableSource,
  host: string,
  options: RescueOptions,
): OmnikvError {
  return notRescued(
    `${name} is damaged (${problem}), and another node has survived on ${host}`,
    advice`Stop this node first: ${stopNodes()}`,
    ...rescueOn(host, options),
  );
}

/** The command keeps the sources, which may be newer than that survivor. */
export function rescueOn(host: string, { archive, from }: RescueOptions): readonly Advice[] {
  const named = archive === undefined ? [] : [isBucketUrl(archive) ? archive : resolve(archive)];
  const paths = [...named, ...from].filter((path) => !isBucketUrl(path));
  const words = [...named, ...from.flatMap((path) => ['--from', path])];
  const copy = `The rescue there needs ${paths.join(' and ')} too, so copy what that host lacks.`;
  return [...(paths.length > 0 ? [copy] : []), { kind: 'rescueOn', host, words }];
}

/** The nodes' data is that of an earlier cluster, so the successor comes back in a directory of its own. */
function rescueSuccessor(
  { location, successorId }: RescuePlan & { readonly kind: 'replaced' },
  { options, layout, ownNetwork }: Situation,
): readonly Advice[] {
  const [source, args] = [{ cluster: successorId, from: false }, [location]];
  if (ownNetwork === undefined) return [advice`If it is lost too, run: ${again(source, { args })}`];
  const [network, dir] = [ownNetwork(), join(layout.directory, 'rescued')];
  if (network === undefined) {
    const restore = omnikv`restore ${location} --cluster ${successorId} --keep-users --dir ${dir}`;
    return [advice`If it is lost too, run: ${restore}`];
  }
  const place = {
    listen: formatEndpoint(network.listen),
    advertise: formatEndpoint(network.advertise),
    'keep-authority':
      options.authority || options.isAuthorityNew ? undefined : dirname(layout.authorityFile),
    dir,
  };
  return [
    advice`If it is lost too, free this node's address: ${stopNodes()}`,
    advice`Then rescue that cluster: ${again({ ...source, ...place }, { args })}`,
  ];
}

export function besideBackup(file: string, other: string): OmnikvError {
  if (!isBucketUrl(file) && !existsSync(file))
    return notRescued(`${file} does not exist`, 'Check the name, and that its disk is mounted.');
  return notRescued(
    `${file} is not an archive, so it cannot be compared with ${other}, which may have later writes`,
    advice`If it is an older backup file, go on without it: ${again({}, { args: [] })}`,
    'To use a backup file alone, name only that file, in an empty directory.',
  );
}

export function nothingReadable(): OmnikvError {
  return notRescued(
    'neither a node nor an archive can be read',
    advice`Name an archive or a backup file: ${again({}, { args: ['BACKUP'] })}`,
  );
}

/** `directory` is the cluster directory, where the node's user may store a copy. */
export function lacksSources(
  sources: readonly UnreadableSource[],
  directory: string,
  from: readonly string[],
): OmnikvError {
  const problems = sources.map(({ name, problem, isPartial }) => {
    return `${name} may have later writes, and cannot be read${isPartial ? ' to its end' : ''}: ${problem}`;
  });
  const copies = sources.flatMap(({ remote }) => {
    if (remote === undefined) return [];
    const copy = join(directory, 'archive-copy', remote.id.slice(0, 8));
    return { kind: 'copyArchive', host: remote.host, path: remote.path, copy } as const;
  });
  const add = { from: copies.map(({ copy }) => copy).filter((copy) => !from.includes(copy)) };
  const paste = advice`An archive's key and a bucket's AWS_ variables are not stored. Paste them at a terminal, or pipe them into: ${again({ stdin: true }, { add })}`;
  return notRescued(
    problems.join('; '),
    ...sources.flatMap(({ advice: own }) => own),
    ...(copies.length > 0 ? [...copies, again({}, { add })] : []),
    ...(sources.some(({ needsSecret }) => needsSecret) ? [paste] : []),
    advice`If what cannot be read is lost too, go on without it: ${again({ 'skip-unreadable': true })}`,
  );
}
