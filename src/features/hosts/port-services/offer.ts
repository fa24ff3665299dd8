/** Turns a row of the table and its handler into what a listener serves: checked, decoded and audited. */

import type { Actor, AuditEntry } from '../../../core/base/audit.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { describeIdentity } from '../../../core/base/identity.ts';
import { DONE, outcomeOfError, type AuditLog } from '../../../core/base/platform/audit-log.ts';
import type { CallService, ServiceCaller } from '../port/node-service.ts';
import type { PskService } from '../port/psk-service.ts';
import type { PORT_SERVICES, RequestTo, ResponseOf, ServiceRow } from './table.ts';

/** If `handle` fails with an `OmnikvError`, the caller gets its code, message and suggestions. */
interface KeyHandler<Request, Response> extends Pick<PskService, 'keyOf'> {
  handle(request: Request, name: string): Response | Promise<Response>;
}

interface CertificateHandler<Request, Response, Role> extends Omit<
  CallService,
  'protocol' | 'handle'
> {
  handle(request: Request, caller: CallerWith<Role>): Response | Promise<Response>;
}

type CallerWith<Role> = ServiceCaller & {
  readonly identity: {
    readonly role: Role extends 'node' ? 'node' : 'admin' | 'writer' | 'reader';
  };
};

type CallerOf<Name extends keyof typeof PORT_SERVICES> = (typeof PORT_SERVICES)[Name]['caller'];

/** The implementation of a service. That of a service for the token lacks `keyOf`, which `withToken` adds. */
export type Handler<Name extends keyof typeof PORT_SERVICES> =
  CallerOf<Name> extends 'token'
    ? Omit<KeyHandler<RequestTo<Name>, ResponseOf<Name>>, 'keyOf'>
    : CallerOf<Name> extends 'invitation'
      ? KeyHandler<RequestTo<Name>, ResponseOf<Name>>
      : CertificateHandler<RequestTo<Name>, ResponseOf<Name>, CallerOf<Name>>;

/** Undefined for a process that is not a node yet, which grants nothing and has no audit log. */
type Audit = Pick<AuditLog, 'record'> | undefined;

export function offerByKey<Request, Response, Caller extends 'token' | 'invitation'>(
  row: ServiceRow<Request, Response, Caller>,
  handler: KeyHandler<Request, Response>,
  audit: Audit,
): PskService {
  return {
    keyOf: (name) => (name.startsWith(row.name) ? handler.keyOf(name) : undefined),
    handle: (name, bytes, address) =>
      serve(row, bytes, {
        audit,
        actor: { credential: row.caller, address },
        detailsOf: (request) => row.audit.ofRequest?.(request, { name }),
        handle: (request) => handler.handle(request, name),
      }),
  };
}

/** Returns a function that offers services to the holders of the token from which `key` is derived. */
export function withToken(key: Uint8Array, audit: Audit) {
  return <Request, Response>(
    row: ServiceRow<Request, Response, 'token'>,
    handler: Omit<KeyHandler<Request, Response>, 'keyOf'>,
  ): PskService => {
    const keyOf = (name: string) => (name === row.name ? key : undefined);
    return offerByKey(row, { keyOf, handle: (...call) => handler.handle(...call) }, audit);
  };
}

export function offerByCertificate<Request, Response, Role extends 'node' | 'client'>(
  row: ServiceRow<Request, Response, Role>,
  handler: CertificateHandler<Request, Response, Role>,
  audit: Audit,
): CallService {
  const hasRole = (caller: ServiceCaller): caller is CallerWith<Role> =>
    (caller.identity.role === 'node') === (row.caller === 'node');
  return {
    protocol: row.name,
    extraAuthorities: () => handler.extraAuthorities?.() ?? [],
    certificateFor: (hints) => handler.certificateFor?.(hints),
    onCaller: (caller) => handler.onCaller?.(caller),
    handle(caller, bytes) {
      const credential = describeIdentity(caller.identity);
      return serve(row, bytes, {
        audit,
        actor: { credential, address: caller.address },
        detailsOf: (request) => row.audit.ofRequest?.(request, caller.identity),
        handle(request) {
          if (hasRole(caller)) return handler.handle(request, caller);
          throw new OmnikvError('OMNIKV_CERTIFICATE', `${credential} is not a ${row.caller}`);
        },
      });
    },
  };
}

interface Call<Request, Response> {
  readonly audit: Audit;
  readonly actor: Actor;
  detailsOf(request: Request): AuditEntry['details'];
  handle(request: Request): Response | Promise<Response>;
}

async function serve<Request, Response>(
  row: ServiceRow<Request, Response>,
  bytes: Uint8Array,
  call: Call<Request, Response>,
): Promise<Uint8Array> {
  const { audit, actor } = call;
  const { action, isHourly = false } = row.audit;
  let details: AuditEntry['details'];
  let response: Response;
  try {
    const request = row.request.decode(bytes);
    details = call.detailsOf(request);
    response = await call.handle(request);
  } catch (error) {
    audit?.record(
      actor,
      { action, details },
      outcomeOfError(errorIdOf(error) ?? 'OMNIKV_INTERNAL'),
    );
    throw error;
  }
  if (row.audit.ofResponse !== undefined)
    details = { ...details, ...row.audit.ofResponse(response) };
  const reason = row.audit.rejection?.(response);
  const outcome = reason === undefined ? DONE : ({ outcome: 'rejected', reason } as const);
  audit?.record(actor, { action, details, isHourly }, outcome);
  return row.response.encode(response);
}
