/**
 * Explains why a cluster is unavailable. The client sees only sockets, whereas the CLI can also
 * inspect the nodes' processes.
 */

import { existsSync } from 'node:fs';

import {
  advice,
  elsewhere,
  mapActions,
  omnikv,
  recoverNodes,
  startNodes,
} from '../../core/base/advice/index.ts';
import { formatEndpoint } from '../../core/base/endpoint.ts';
import {
  identityOf,
  isRemote,
  manage,
  type Cluster,
  type ClusterLocation,
  type RemoteCluster,
} from '../../core/cluster/index.ts';
import {
  describeFailures,
  findDeadNodes,
  whoRuns,
  withFailureRemedies,
} from '../../core/admin/index.ts';
import { adviceOf, OmnikvError, type ErrorId } from '../../core/base/errors.ts';
import { AnsweredError } from '../terminal/answered-error.ts';
import { describeTooFew } from '../../core/admin/diagnosis/describe-diagnosis.ts';

const UNAVAILABLE: readonly ErrorId[] = [
  'OMNIKV_NO_QUORUM',
  'OMNIKV_NOT_LEADER',
  'OMNIKV_TIMEOUT',
  'OMNIKV_UNREACHABLE',
];

/**
 * Adds the commands that bring back nodes that are down or paused to an availability error. If the
 * missing nodes are on other hosts, the advice is to check those instead. Returns any other error
 * unchanged.
 */
export async function withNextStep(cluster: ClusterLocation, thrown: Error): Promise<Error> {
  if (!(thrown instanceof OmnikvError) || !UNAVAILABLE.includes(thrown.code)) return thrown;
  if (isRemote(cluster)) return withOwnName(cluster, withoutLocalAdvice(thrown));
  const managed = manage(cluster);
  const nodes = await whoRuns(managed);
  if (nodes.unsupported !== undefined) return nodes.unsupported;
  const { down, paused } = nodes;
  if (down.length + paused.length === 0) {
    return nodes.unreachable.length === 0 ? thrown : withoutLocalAdvice(thrown);
  }
  if (down.length === nodes.of) {
    const dead = await findDeadNodes(managed);
    const facts = [
      'the cluster is stopped: none of its nodes is running',
      ...describeFailures(dead),
    ];
    return new OmnikvError(thrown.code, facts.join('; '), {
      suggestions: withFailureRemedies(dead, [startNodes()]),
      cause: thrown,
    });
  }
  const suggestions = [
    ...(paused.length === 0 ? [] : [omnikv`resume ${paused.join(',')}`]),
    ...(down.length === 0 ? [] : [recoverNodes(...down)]),
    omnikv`status`,
  ];
  const isReason = nodes.running < nodes.needed && thrown.code !== 'OMNIKV_UNREACHABLE';
  const code = isReason ? 'OMNIKV_NO_QUORUM' : thrown.code;
  const message = isReason ? describeTooFew(nodes) : thrown.message;
  return new OmnikvError(code, message, { suggestions, cause: thrown });
}

/**
 * Corrects advice that assumes that all nodes are on this host. A host that has lost its data has
 * also lost its certificate and the other nodes' addresses, so it looks like a lost cluster.
 */
export async function withHostAdvice(cluster: ClusterLocation, thrown: Error): Promise<Error> {
  if (isRemote(cluster)) return withoutLocalAdvice(thrown);
  const error = thrown instanceof AnsweredError ? thrown.error : thrown;
  if (!(error instanceof OmnikvError)) return thrown;
  const codes = [...UNAVAILABLE, 'OMNIKV_DATA_MISSING', 'OMNIKV_INVALID_CONFIG'];
  if (!codes.includes(error.code)) return thrown;
  const { layout, pids } = cluster;
  const hasData = pids.some((pid) => existsSync(`${layout.nodeDataDirectory(pid)}/IDENTITY`));
  if (hasData || !existsSync(layout.authorityKeyFile)) return thrown;
  const replace = advice`If the cluster has nodes on other hosts, run this there: ${elsewhere(omnikv`invite node --replace ${pids[0]!}`)}. Then, on this host: ${omnikv`join INVITATION --force ${await joinFlagsOf(cluster)}`}`;
  const suggestions = [replace, ...adviceOf(error)];
  const advised = new OmnikvError(error.code, error.message, { suggestions, cause: error });
  return thrown instanceof AnsweredError ? new AnsweredError(advised, thrown.answer) : advised;
}

/** The flags that give a new node the addresses and the zone in the file of this host's node. */
async function joinFlagsOf(cluster: Cluster): Promise<readonly string[]> {
  const { loadNodeConfig } = await import('../../core/config/node-config.ts');
  const { network, zone } =
    ifReadable(() => loadNodeConfig({ ...cluster, pid: cluster.pids[0]! })) ?? {};
  if (network === undefined) return ['--listen', 'HOST'];
  return [
    ...['--listen', formatEndpoint(network.listen)],
    ...['--advertise', formatEndpoint(network.advertise)],
    ...(zone === undefined ? [] : ['--zone', zone]),
  ];
}

/** A rejected certificate still says which invitation would replace it. */
function withOwnName(cluster: RemoteCluster, error: Error): Error {
  if (!(error instanceof OmnikvError) || error.code !== 'OMNIKV_CERTIFICATE') return error;
  const identity = ifReadable(() => identityOf(cluster));
  if (identity === undefined || identity.role === 'node') return error;
  const invite = elsewhere(omnikv`invite ${identity.role} ${identity.name}`);
  const suggestions = adviceOf(error).map((item) =>
    mapActions(item, (action) =>
      action.kind === 'command' && action.words[0] === 'invite' ? invite : action,
    ),
  );
  return new OmnikvError(error.code, error.message, { suggestions, cause: error });
}

/** A file that only improves the advice must not hide the error. */
function ifReadable<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    return undefined;
  }
}

/** The usual advice for these errors is to start nodes, which is not possible from here. */
function withoutLocalAdvice(error: Error): Error {
  if (!(error instanceof OmnikvError) || !UNAVAILABLE.includes(error.code)) return error;
  const suggestions = ['Check the network, and that the nodes run on their hosts.'];
  return new OmnikvError(error.code, error.message, { suggestions, cause: error });
}
