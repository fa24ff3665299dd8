/** Finds the Redis users of the applied state, by serial number or by name and password. */

import { bytesOfText, type ByteString } from '../../../core/base/codec/byte-string.ts';
import type { Login } from '../engine/model/command.ts';
import { DiscardError } from '../engine/model/errors.ts';
import type { Rights } from '../engine/model/rights.ts';
import {
  prefixesOf,
  type AccessState,
  type StoredUser,
} from '../../../core/store/kv/model/access.ts';
import type { StateMachine } from '../../../core/node/replica/ports/state-machine.ts';
import { isSameHash, type ChosenPasswords } from './chosen-passwords.ts';

const NO_HASH = '-'.repeat(64);
/** Clients take this code for a failed connection, and try again. */
const NOT_VERIFIED = 'LOADING omnikv is still verifying the password';

export class UserIndex {
  readonly #stateMachine: Pick<StateMachine, 'access'>;
  readonly #passwords: ChosenPasswords;
  readonly #onRevoked: (name: ByteString) => void;
  #indexed: AccessState['users'];
  #byName = new Map<ByteString, readonly StoredUser[]>();
  #names = new Map<number, ByteString>();
  #rights = new Map<number, Rights>();

  /** `onRevoked` is called before a new user of the same name is found. */
  constructor(
    stateMachine: Pick<StateMachine, 'access'>,
    passwords: ChosenPasswords,
    onRevoked: (name: ByteString) => void,
  ) {
    this.#onRevoked = onRevoked;
    this.#stateMachine = stateMachine;
    this.#passwords = passwords;
  }

  rightsOf(serial: number): Rights | undefined {
    this.#update();
    return this.#rights.get(serial);
  }

  rightsOfName(name: ByteString): Rights | undefined {
    this.#update();
    return this.#rights.values().find(({ userName }) => userName === name);
  }

  /** A client with the rights of its gateway has the serial number 0, and is `default` in Redis. */
  nameOf(serial: number): ByteString {
    this.#update();
    return this.#names.get(serial) ?? 'default';
  }

  /** Throws a `DiscardError` while a chosen password is being verified. */
  logIn(name: ByteString, passwordHash: ByteString): Login | undefined {
    this.#update();
    let isPending = false;
    // An unknown name costs a comparison too, so that the duration does not reveal it.
    for (const user of this.#byName.get(name) ?? [undefined]) {
      const isRight =
        user?.salt === undefined
          ? isSameHash(user?.passwordHash ?? NO_HASH, passwordHash)
          : this.#passwords.check(user, passwordHash);
      if (isRight === true)
        return user && { serial: user.serial, rights: this.#rights.get(user.serial)! };
      isPending ||= isRight === undefined;
    }
    if (isPending) throw new DiscardError(NOT_VERIFIED);
    return undefined;
  }

  #update(): void {
    const { users } = this.#stateMachine.access;
    if (users === this.#indexed) return;
    this.#indexed = users;
    const serials = new Set(users?.map(({ serial }) => serial));
    for (const [name, passwords] of this.#byName)
      if (!passwords.some(({ serial }) => serials.has(serial))) this.#onRevoked(name);
    this.#byName = Map.groupBy(users ?? [], ({ name }) => name);
    this.#names = new Map(users?.map(({ serial, name }) => [serial, name]));
    this.#rights = new Map(
      users?.map((user) => {
        const { serial, name, role, db, isFlushDenied } = user;
        return [
          serial,
          {
            mayWrite: role === 'writer',
            prefixes: prefixesOf(user).map(bytesOfText),
            db,
            isFlushDenied,
            userName: name,
          },
        ];
      }),
    );
  }
}
