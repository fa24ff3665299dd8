/** Takes the steps of a rotation of the certificate authority, for an admin. Each can be repeated. */

import { advice, again, elsewhere, omnikv, type Advice } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { nowMs, sleep } from '../../../core/base/platform/node/real-time.ts';
import {
  formerHolders,
  grantsBehind,
  nodesBehind,
} from '../../../core/store/kv/execute/execute-authority.ts';
import { NEVER_ROTATED, type Phase } from '../../../core/store/kv/model/authority.ts';
import type { AccessChange } from '../../../core/store/kv/operations/access.ts';
import type { AuthorityStep } from '../../../core/store/kv/operations/authority.ts';
import type { Client } from '../../../core/client/index.ts';
import { nodeStatus } from '../../../core/client/results.ts';
import { nodeList } from '../../../core/admin/diagnosis/describe-diagnosis.ts';
import type { OnStep } from '../../../core/admin/nodes/managed-cluster.ts';

export interface AuthorityOverview {
  /** Undefined if the cluster has never rotated its authority. */
  readonly phase: Phase | undefined;
  /** The Unix time at which the open rotation began. */
  readonly startedAtMs: number | undefined;
  /** Whether all nodes have had the next authority, so that clients can renew. */
  readonly isReady: boolean;
  /** The members and joining nodes that have not confirmed the phase. */
  readonly nodesBehind: readonly number[];
  /** The names of the credentials that do not count as renewed. */
  readonly clientsBehind: readonly string[];
  /** The names of all credentials. */
  readonly clients: readonly string[];
  /** Whether `helm test` has left a credential. No program holds it, so the switch revokes it. */
  readonly hasSmokeTest: boolean;
  readonly unusedInvitationCount: number;
  /** The former nodes that had the key of the current authority. */
  readonly formerKeyHolders: readonly number[];
  /** Whether a restore has kept the current authority, whose key the old hosts had. */
  readonly isInherited: boolean;
  /** The former nodes that may have the key of the next authority too. */
  readonly formerNextKeyHolders: readonly number[];
}

export interface StepOptions {
  /** How long to wait for nodes and clients. */
  readonly timeoutMs: number;
  readonly onStep?: OnStep;
}

export interface StepReport {
  /** The state in which the step was taken. Undefined if an earlier call had taken it. */
  readonly before: AuthorityOverview | undefined;
  readonly after: AuthorityOverview;
}

/** The name with which `helm test` enrols, which is part of protocol 13. */
const SMOKE_TEST = 'omnikv-smoke-test';
const POLL_MS = 100;
const STATUS_TIMEOUT_MS = 2_000;

/** What to do about the credentials that are not renewed. */
export const RENEWAL_ADVICE: readonly Advice[] = [
  'A gateway or an archiver renews by itself. Start it if it is down, and otherwise read its log.',
  advice`For another client, run this in the directory of each copy of its credential: ${elsewhere(omnikv`authority renew`)}`,
  advice`If a credential is no longer used: ${omnikv`access revoke NAME`}`,
];

export async function readAuthorityOverview(client: Client): Promise<AuthorityOverview> {
  const { state: access, authority } = await client.send({ kind: 'authorityState' });
  const state = { ...access, authority };
  const { phase, rotation, keyHolders, inheritedId } = authority ?? NEVER_ROTATED;
  const unused = state.invitations.filter(({ redemption, expiresAtMs }) => {
    return redemption === undefined && expiresAtMs > Date.now();
  });
  const behind = grantsBehind(state).map(({ name }) => name);
  return {
    phase,
    startedAtMs: rotation?.startedAtMs,
    isReady: rotation?.isReady === true,
    nodesBehind: nodesBehind(state),
    clientsBehind: behind.filter((name) => name !== SMOKE_TEST),
    clients: state.grants.map(({ name }) => name),
    hasSmokeTest: behind.includes(SMOKE_TEST),
    unusedInvitationCount: unused.length,
    formerKeyHolders: formerHolders(state, keyHolders),
    isInherited: inheritedId !== undefined,
    formerNextKeyHolders: rotation ? formerHolders(state, rotation.nextKeyHolders) : [],
  };
}

/** Asks each of these nodes why it has not confirmed the phase. */
export async function whyNodesAreBehind(client: Client, pids: readonly number[]) {
  const ask = async (pid: number) => {
    const reason = await nodeStatus(client, pid, { deadlineMs: STATUS_TIMEOUT_MS }).then(
      ({ authority }) => authority?.problem ?? 'it is catching up',
      () => 'it does not answer',
    );
    return { pid, reason };
  };
  return await Promise.all(pids.map(ask));
}

/** Replaces a next authority that is not ready, because its only holder may have died. */
export async function rotateAuthority(client: Client, options: StepOptions): Promise<StepReport> {
  const before = await readAuthorityOverview(client);
  if (before.isReady) return { before: undefined, after: before };
  const request = { kind: 'rotateAuthority', phaseIdx: before.phase?.idx ?? 0 } as const;
  options.onStep?.('waiting for the leader to create the new authority');
  await client.send(request, { deadlineMs: Math.max(options.timeoutMs, 10_000) });
  return { before, after: await awaitNodes(client, 'the rotation has begun', options) };
}

/** Waits until the switch is possible, or has already happened. Changes nothing. */
export async function awaitSwitchable(
  client: Client,
  options: StepOptions & { readonly isForced: boolean },
): Promise<AuthorityOverview> {
  return await awaitOverview(client, 'nothing was switched', options, (overview) => {
    const { phase, nodesBehind: nodes, clientsBehind: clients } = overview;
    if (phase?.next === undefined) throw notOpen();
    if (phase.name === 'switched') return { nodes: [], clients: [] };
    return { nodes, clients: options.isForced ? [] : clients };
  });
}

export async function switchAuthority(
  client: Client,
  options: StepOptions & { readonly isForced: boolean },
): Promise<StepReport> {
  let before: AuthorityOverview | undefined;
  // The log denies the step if a node has joined, or a client has lapsed, since the check.
  while (before === undefined) {
    const overview = await awaitSwitchable(client, options);
    const { name, idx } = overview.phase!;
    if (name === 'switched') break;
    if (overview.hasSmokeTest) await change(client, { kind: 'revoke', name: SMOKE_TEST });
    const step = { kind: 'switch', phaseIdx: idx, isForced: options.isForced } as const;
    if (await take(client, step)) before = overview;
  }
  return { before, after: await awaitNodes(client, 'the authority is switched', options) };
}

export async function switchBack(client: Client, options: StepOptions): Promise<StepReport> {
  let before: AuthorityOverview | undefined;
  while (before === undefined) {
    const overview = await readAuthorityOverview(client);
    const { phase } = overview;
    if (phase?.next === undefined) throw notOpen();
    if (phase.name === 'both') break;
    if (await take(client, { kind: 'back', phaseIdx: phase.idx })) before = overview;
  }
  return { before, after: await awaitNodes(client, 'the switch is undone', options) };
}

export async function finishRotation(client: Client, options: StepOptions): Promise<StepReport> {
  let before: AuthorityOverview | undefined;
  while (before === undefined) {
    const overview = await awaitOverview(client, 'nothing was finished', options, (seen) => {
      if (seen.phase === undefined) throw notOpen();
      if (seen.phase.name === 'both') {
        throw new OmnikvError('OMNIKV_ROTATION_PENDING', 'the authority is not switched yet', {
          suggestions: [omnikv`authority switch`],
        });
      }
      return { nodes: seen.phase.name === 'switched' ? seen.nodesBehind : [], clients: [] };
    });
    const { name, idx } = overview.phase!;
    if (name === 'finished') break;
    if (await take(client, { kind: 'finish', phaseIdx: idx })) before = overview;
  }
  return { before, after: await awaitNodes(client, 'the rotation is finished', options) };
}

function take(client: Client, step: AuthorityStep): Promise<boolean> {
  return change(client, { kind: 'authority', step });
}

/** Resolves to false if the log has denied it. */
async function change(client: Client, wanted: AccessChange): Promise<boolean> {
  const reply = await client.send({ kind: 'access', change: wanted }, { isOneShot: true });
  return reply.kind !== 'accessDenied';
}

function notOpen(): OmnikvError {
  return new OmnikvError('OMNIKV_ROTATION_PENDING', 'no rotation is open', {
    suggestions: [omnikv`authority rotate`],
  });
}

function awaitNodes(client: Client, done: string, options: StepOptions) {
  return awaitOverview(client, done, options, (seen) => ({ nodes: seen.nodesBehind, clients: [] }));
}

interface Awaited {
  readonly nodes: readonly number[];
  readonly clients: readonly string[];
}

/** Polls until nothing is awaited. After the timeout, the error begins with `outcome`. */
async function awaitOverview(
  client: Client,
  outcome: string,
  { timeoutMs, onStep }: StepOptions,
  awaitedIn: (overview: AuthorityOverview) => Awaited,
): Promise<AuthorityOverview> {
  const untilMs = nowMs() + timeoutMs;
  for (let shown = ''; ;) {
    const overview = await readAuthorityOverview(client);
    const { nodes, clients } = awaitedIn(overview);
    const names = [
      ...(nodes.length > 0 ? [`${nodeList(nodes)} to confirm the phase`] : []),
      ...(clients.length > 0 ? [`${clients.join(', ')} to renew`] : []),
    ].join(', and ');
    if (names === '') return overview;
    if (nowMs() >= untilMs) throw await stillWaiting(client, outcome, { nodes, clients });
    if (names !== shown) onStep?.(`waiting for ${names}`);
    shown = names;
    await sleep(POLL_MS);
  }
}

async function stillWaiting(client: Client, outcome: string, { nodes, clients }: Awaited) {
  const reasons = (await whyNodesAreBehind(client, nodes)).map(({ pid, reason }) => {
    return `node ${pid} has not confirmed the phase (${reason})`;
  });
  const suggestions: Advice[] = [];
  if (nodes.length > 0)
    suggestions.push('Start or repair those nodes, or remove them. Then repeat this command.');
  if (clients.length > 0) {
    reasons.push(`these credentials are not renewed: ${clients.join(', ')}`);
    suggestions.push(...RENEWAL_ADVICE, advice`To lock them out: ${again({ force: true })}`);
  }
  return new OmnikvError('OMNIKV_ROTATION_PENDING', `${outcome}; ${reasons.join('; ')}`, {
    suggestions,
  });
}
