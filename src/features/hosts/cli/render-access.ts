/** The output of `invite`, `join`, `access password` and `access list`. */

import { nodesWithHosts } from '../../../core/admin/index.ts';
import { stateOfInvitation, type CreatedInvitation } from '../admin/access.ts';
import type { ReplacedHost } from '../admin/replaced-host.ts';
import type { JoinReport } from '../cluster/join-cluster.ts';
import { advice, omnikv, renderAdvice, START_NEW_NODE } from '../../../core/base/advice/index.ts';
import { DEFAULT_PORT } from '../../../core/base/endpoint.ts';
import {
  prefixesOf,
  type CertificateAccess,
  type ClientOffer,
  type Invitation,
  type Offer,
  type User,
  type UserOffer,
} from '../../../core/store/kv/model/access.ts';
import { renderTable, type JsonObject, type Output } from '../../../cli/terminal/output.ts';
import { keyToWord } from '../../../cli/views/render-changes.ts';

export function renderInvitation(
  output: Output,
  offer: Offer,
  created: CreatedInvitation,
  {
    hosts,
    port = DEFAULT_PORT,
    zone,
  }: ReplacedHost & { readonly hosts: ReadonlyMap<number, string> },
): void {
  const { id, invitation, expiresAtMs } = created;
  // Debian resolves a host's own name to 127.0.1.1, so a node must not listen at that name.
  const address = [
    '--listen',
    `[::]:${port}`,
    '--advertise',
    'HOST',
    ...(zone === undefined ? [] : ['--zone', zone]),
  ];
  const join = renderAdvice(omnikv`join ${invitation} ${offer.role === 'node' ? address : []}`);
  // A unit is started by another user than the one who joins, so `join` prints that step.
  const hasUnit = output.audience.supervisor === 'systemd';
  const start = offer.role === 'node' && !hasUnit ? [renderAdvice(START_NEW_NODE)] : [];
  const command = [join, ...start].join(' && ');
  output.line(command);
  if (!output.isJson) {
    const user = hasUnit ? "as the unit's user and in its directory, " : '';
    const host =
      offer.role === 'node' ? `the new host, ${user}with its name for HOST` : "the client's host";
    output.note(`run this on ${host}; it is a secret, and works once until ${timeOf(expiresAtMs)}`);
    if (offer.role === 'node' && offer.replaces !== undefined)
      output.note(`${nodesWithHosts([offer.replaces], hosts)} leaves when the new node enters`);
    if (zone !== undefined) output.note('change --zone if the new host is in another zone');
  }
  output.success({
    invitation,
    id,
    ...offerToJson(offer),
    expiresAt: timeOf(expiresAtMs),
    command,
  });
}

/** Returns the fields for the command's JSON result. */
export function renderJoin(output: Output, report: JoinReport): JsonObject {
  const { directory, clusterId, offer, pid, seeds, credentialsFile, movedTo } = report;
  const path = encodeURIComponent(credentialsFile).replaceAll('%2F', '/');
  const url = offer.role === 'node' ? null : `omnikv://${seeds.join(',')}?credentials=${path}`;
  if (offer.role === 'node') {
    const instead = offer.replaces === undefined ? '' : `, which replaces node ${offer.replaces}`;
    output.line(`node ${pid}${instead}, in ${directory}`);
  } else {
    const under = offer.prefix === '' ? '' : ` under ${prefixWordsOf(offer)}`;
    output.line(`${offer.role} ${offer.name}${under}, in ${directory}`);
  }
  if (movedTo !== undefined) output.note(`the old files are in ${movedTo}`);
  if (!output.isJson) {
    output.note(
      url === null
        ? advice`next: ${START_NEW_NODE}`
        : `commands work in that directory; programs use ${url}`,
    );
  }
  return {
    directory,
    clusterId,
    ...offerToJson(offer),
    pid: pid ?? null,
    credentialsFile,
    url,
    movedTo: movedTo ?? null,
  };
}

/**
 * `password` is undefined if the user chose it, and is then not repeated. `gatewayUrl` is the address of
 * the directory's own gateway, if that has a port.
 */
export function renderPassword(
  output: Output,
  user: UserOffer,
  password: string | undefined,
  gatewayUrl: string | undefined,
): void {
  output.line(password ?? `${user.name} has the chosen password`);
  if (!output.isJson) {
    const withLogin = (address: string) =>
      `${address.replace('://', `://${user.name}:PASSWORD@`)}/${user.db ?? 0}`;
    const url =
      gatewayUrl === undefined
        ? `${withLogin('rediss://HOST:PORT')}, or ${withLogin('redis://127.0.0.1:PORT')} at a gateway without TLS`
        : withLogin(gatewayUrl);
    output.note(
      password === undefined
        ? `Redis clients use it as in ${url}, with special characters percent-encoded`
        : `this password is not shown again; Redis clients use it as in ${url}`,
    );
  }
  output.success({ ...userToJson(user), password: password ?? null });
}

/** Lists the invitations that can still take effect: open ones, and those of joining nodes. */
export function renderAccess(
  output: Output,
  state: CertificateAccess,
  users: readonly User[],
  nowMs: number,
): void {
  const joiningPid = ({ redemption }: Invitation): number | undefined =>
    state.nodes.find(({ pid, standing }) => pid === redemption?.pid && standing === 'invited')?.pid;
  const invitations = state.invitations.filter((invitation) => {
    return stateOfInvitation(invitation, nowMs) === 'open' || joiningPid(invitation) !== undefined;
  });
  const rows = [
    ...state.grants.map((grant) => [...cellsOf(grant), `since ${timeOf(grant.sinceMs)}`]),
    ...users.map((user) => {
      const where = user.db === undefined ? '' : ` for database ${user.db}`;
      const limit = user.isFlushDenied === true ? ' with --no-flush' : '';
      return [...cellsOf(user), `password${where}${limit} since ${timeOf(user.sinceMs)}`];
    }),
    ...invitations.map((invitation) => {
      const pid = joiningPid(invitation);
      const until = `open until ${timeOf(invitation.expiresAtMs)}`;
      const what = pid === undefined ? until : `node ${pid} is joining`;
      return [...cellsOf(invitation.offer), `invitation ${invitation.id}, ${what}`];
    }),
  ];
  if (rows.length > 0) {
    for (const line of renderTable([['NAME', 'ROLE', 'PREFIX', 'STATE'], ...rows]))
      output.line(line);
  } else if (output.isTerminal)
    output.note('no client has a credential, and no invitation is open');
  output.success({
    credentials: state.grants.map((grant) => {
      return { ...offerToJson(grant), serial: grant.serial, since: timeOf(grant.sinceMs) };
    }),
    users: users.map((user) => {
      return { ...userToJson(user), serial: user.serial, since: timeOf(user.sinceMs) };
    }),
    invitations: invitations.map((invitation) => ({
      id: invitation.id,
      ...offerToJson(invitation.offer),
      expiresAt: timeOf(invitation.expiresAtMs),
      pid: joiningPid(invitation) ?? null,
    })),
  });
}

function cellsOf(offer: Offer): readonly string[] {
  if (offer.role === 'node') return ['-', offer.role, '-'];
  return [offer.name, offer.role, offer.prefix === '' ? '-' : prefixWordsOf(offer)];
}

function prefixWordsOf(offer: ClientOffer): string {
  return prefixesOf(offer)
    .map((prefix) => keyToWord(prefix))
    .join(' ');
}

function offerToJson(offer: Offer): JsonObject {
  if (offer.role === 'node') return { role: offer.role, replaces: offer.replaces ?? null };
  const { role, name, prefix } = offer;
  if (prefix === '') return { role, name, prefix: null, prefixes: [] };
  return { role, name, prefix, prefixes: [...prefixesOf(offer)] };
}

function userToJson(user: UserOffer): JsonObject {
  return {
    ...offerToJson(user),
    db: user.db ?? null,
    ...(user.isFlushDenied === true && { noFlush: true }),
  };
}

/** ISO 8601, to the second. */
function timeOf(unixMs: number): string {
  return new Date(unixMs).toISOString().replace(/\.\d+Z$/, 'Z');
}
