/**
 * The audit lines of a gateway: logins and administrative commands. Only a gateway knows the address
 * of a Redis client. The leader also logs what it executes, which includes the calls of scripts.
 */

import { LOCAL, type Actor } from '../../../../core/base/audit.ts';
import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import {
  DONE,
  type AuditLog,
  type AuditOutcome,
} from '../../../../core/base/platform/audit-log.ts';
import { MAX_USERS } from '../../../../core/store/kv/model/format-constants.ts';
import type { Arguments, CommandSignature } from '../../engine/model/command.ts';
import { auditedActionOf } from '../../engine/model/signature.ts';
import { isError } from '../model/encode-reply.ts';

interface AuditedClient {
  readonly host: ByteString;
  readonly db: number;
  readonly login: { readonly name: ByteString } | undefined;
}

const LOGIN = { action: 'redis.login', isHourly: true };
/** The gateway has validated every argument of these once they succeed, and none is a secret. */
const SHOWS_ARGUMENTS = new Set(['redis.config|set', 'redis.client|kill']);

export class GatewayAudit {
  readonly #log: AuditLog;
  readonly #credential: string;
  /** The users that have logged in here. Any other name may be a password in the wrong place (N54). */
  readonly #knownNames = new Set<ByteString>();

  constructor(log: AuditLog, credential: string) {
    this.#log = log;
    this.#credential = credential;
  }

  /** `name` is undefined for the gateway's own password. */
  loggedIn(client: AuditedClient, name: ByteString | undefined): void {
    if (name !== undefined) this.#knownNames.add(name);
    if (this.#knownNames.size > MAX_USERS) {
      const [oldest] = this.#knownNames;
      this.#knownNames.delete(oldest!);
    }
    this.#log.record(this.#actorOf(client, name), LOGIN, DONE);
  }

  /** `closing` means that the connection ended before the password was checked. */
  loginFailed(client: AuditedClient, name: ByteString, reason: 'WRONGPASS' | 'closing'): void {
    // The name is only a claim. As a detail, it also earns the caller no further allowance.
    const isKnown = name === 'default' || this.#knownNames.has(name);
    const entry = { ...LOGIN, details: isKnown ? { name } : undefined };
    this.#log.record(this.#actorOf(client), entry, { outcome: 'rejected', reason });
  }

  /** `reply` is undefined for a command that is about to go to the leader. */
  command(
    client: AuditedClient,
    command: CommandSignature,
    args: Arguments,
    reply: ByteString | undefined,
  ): void {
    const action = auditedActionOf(command, args);
    if (action === undefined) return;
    const result = outcomeOf(reply);
    const isShown = result.outcome === 'done' && SHOWS_ARGUMENTS.has(action);
    const details = { db: client.db, arguments: isShown ? args.slice(2) : undefined };
    this.#log.record(this.#actorOf(client, client.login?.name), { action, details }, result);
  }

  close(): void {
    this.#log.close();
  }

  #actorOf({ host }: AuditedClient, user?: ByteString): Actor {
    const address = host.includes('/') ? LOCAL : host.replace(/^\[(.*)\]$/, '$1');
    return { credential: this.#credential, user, address };
  }
}

/** An error may quote an argument, so only its code is kept. */
function outcomeOf(reply: ByteString | undefined): AuditOutcome {
  if (reply === undefined) return { outcome: 'requested' };
  if (!isError(reply)) return DONE;
  const [, code = 'ERR', id = code] = /^-([A-Z]+)(?: (OMNIKV_[A-Z_]+))?/.exec(reply) ?? [];
  if (id === 'OMNIKV_UNKNOWN_OUTCOME') return { outcome: 'unknown' };
  return { outcome: 'rejected', reason: id };
}
