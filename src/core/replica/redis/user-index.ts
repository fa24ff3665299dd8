/** Finds the Redis users of the applied state, by serial number or by name and password. */

import { bytesOfText, type ByteString } from '../../codec/byte-string.js';
import type { Login } from '../../keyspace/model/command.js';
import type { Rights } from '../../keyspace/model/rights.js';
import type { AccessState, StoredUser } from '../../kv/model/access.js';
import type { StateMachine } from '../ports/state-machine.js';

const NO_HASH = '-'.repeat(64);

export class UserIndex {
  readonly #stateMachine: Pick<StateMachine, 'access'>;
  #indexed: AccessState['users'];
  #byName = new Map<ByteString, StoredUser>();
  #names = new Map<number, ByteString>();
  #rights = new Map<number, Rights>();

  constructor(stateMachine: Pick<StateMachine, 'access'>) {
    this.#stateMachine = stateMachine;
  }

  rightsOf(serial: number): Rights | undefined {
    this.#update();
    return this.#rights.get(serial);
  }

  /** A client with the rights of its gateway has the serial number 0, and is `default` in Redis. */
  nameOf(serial: number): ByteString {
    this.#update();
    return this.#names.get(serial) ?? 'default';
  }

  logIn(name: ByteString, passwordHash: ByteString): Login | undefined {
    this.#update();
    const user = this.#byName.get(name);
    if (!isSameHash(user?.passwordHash ?? NO_HASH, passwordHash)) return undefined;
    return user && { serial: user.serial, rights: this.#rights.get(user.serial)! };
  }

  #update(): void {
    const { users } = this.#stateMachine.access;
    if (users === this.#indexed) return;
    this.#indexed = users;
    this.#byName = new Map(users?.map((user) => [user.name, user]));
    this.#names = new Map(users?.map(({ serial, name }) => [serial, name]));
    this.#rights = new Map(
      users?.map(({ serial, role, prefix, db }) => {
        return [serial, { mayWrite: role === 'writer', prefix: bytesOfText(prefix), db }];
      }),
    );
  }
}

/** Examines every digit, so that the duration does not reveal where the first difference is. */
function isSameHash(expected: string, given: ByteString): boolean {
  let difference = expected.length ^ given.length;
  for (let at = 0; at < expected.length; at++) {
    difference |= expected.charCodeAt(at) ^ given.charCodeAt(at);
  }
  return difference === 0;
}
