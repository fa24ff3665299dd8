import type { Operation, ReplyTo } from '../store/kv/operations/index.ts';
import type { AnswerTo, RequestKind, RequestOf } from '../store/wire/requests.ts';
import type { Settle } from './exchanges/exchange.ts';
import type { SendOptions } from './options.ts';

/**
 * A request that is not an operation on the store: a read, or an administrative request such as
 * `reconfigure`. A query may be repeated freely.
 */
export type Query = RequestOf<Exclude<RequestKind, 'execute'>>;

export type Request = Operation | Query;

type Responses = { [Kind in Query['kind']]: AnswerTo<Kind> } & {
  [Kind in Operation['kind']]: ReplyTo<Extract<Operation, { kind: Kind }>>;
};

export type ResponseTo<R extends Request> = Responses[R['kind']];

/** `Client` with callbacks instead of promises. A wrapper, such as a recorder, implements this. */
export interface Sender {
  /** The end of the leader's latest busy notice, on the client's clock (G13). */
  readonly leaderBusyUntilMs?: number;
  send<R extends Request>(request: R, options: SendOptions, settle: Settle<ResponseTo<R>>): void;
  close(): void;
}

/** A connection to a cluster. The `Kv` handle, the CLI and the admin code all send through it. */
export class Client {
  readonly sender: Sender;

  constructor(sender: Sender) {
    this.sender = sender;
  }

  /**
   * Sends a request, following redirects and retrying until the deadline. The caller must not
   * change the request until the promise settles.
   *
   * The promise settles in one of three ways (C4): a response, an error that guarantees that
   * nothing changed, or `UnknownOutcomeError`. A failed condition is a response; see `expectReply`.
   * A query never has an unknown outcome, so an administrative one may have taken effect despite an
   * error.
   */
  send<R extends Request>(request: R, options: SendOptions = {}): Promise<ResponseTo<R>> {
    return new Promise((resolve, reject) => {
      this.sender.send(request, options, { resolve, reject });
    });
  }

  /** Closes all connections. A pending call fails; a write that was sent has an unknown outcome. */
  close(): void {
    this.sender.close();
  }
}
