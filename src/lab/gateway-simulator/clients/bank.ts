/** Clients that move money with transactions and functions, and read all balances. */

import { ACCOUNTS, RECEIPTS, type Transfer, type TransferCheck } from '../checks/transfers.ts';
import type { Application, RedisClient } from './application.ts';
import type { Call } from '../process/connection.ts';
import type { CommandLine } from '../process/resp.ts';

const LIBRARY = `#!lua name=bank
redis.register_function('transfer', function(keys, args)
  redis.call('DECRBY', keys[1], args[1])
  redis.call('PUBLISH', '${RECEIPTS}', args[2])
  return redis.call('INCRBY', keys[2], args[1])
end)
redis.register_function{function_name='balances', flags={'no-writes'}, callback=function(keys)
  return redis.call('MGET', unpack(keys))
end}`;

export function startBank(application: Application, check: TransferCheck): void {
  for (let at = application.prng.int(2, 3); at > 0; at--) {
    const teller = new Teller(application, check);
    application.repeat(`teller${at}`, (client) => teller.step(client));
  }
}

class Teller {
  readonly #application: Application;
  readonly #check: TransferCheck;
  #hasLibrary = false;

  constructor(application: Application, check: TransferCheck) {
    this.#application = application;
    this.#check = check;
  }

  async step(client: RedisClient): Promise<void> {
    const { prng } = client;
    if (prng.chance(this.#hasLibrary ? 0.03 : 0.5)) {
      const [load] = await client.send(['FUNCTION', 'LOAD', 'REPLACE', LIBRARY]);
      if ((await load!.ended) === 'bank') this.#hasLibrary = true;
    } else if (prng.chance(0.4)) await this.#transferWithWatch(client);
    else {
      const steps = Array.from({ length: prng.pick([1, 1, 3]) }, () => {
        return prng.chance(0.4) ? this.#drawRead(client) : this.#drawTransfer(client);
      });
      const calls = await client.send(...steps.flatMap(({ lines }) => lines));
      let count = 0;
      for (const { lines, record } of steps) record(calls[(count += lines.length) - 1]!);
      await calls.at(-1)!.ended;
    }
  }

  #drawRead({ prng }: RedisClient): Step {
    const lines = prng.pick([
      [['MGET', ...ACCOUNTS]],
      ['MULTI', ...ACCOUNTS.map((account) => `GET ${account}`), 'EXEC'],
      ...(this.#hasLibrary ? [[`FCALL_RO balances ${ACCOUNTS.length} ${ACCOUNTS.join(' ')}`]] : []),
    ]);
    return { lines, record: (call) => this.#check.reads.push(call) };
  }

  #drawTransfer(client: RedisClient): Step {
    const transfer = this.#newTransfer(client);
    const { id, from, to, amount } = transfer;
    const body = [
      `DECRBY ${from} ${amount}`,
      `PUBLISH ${RECEIPTS} ${id}`,
      `INCRBY ${to} ${amount}`,
    ];
    const isVoid = client.prng.chance(0.1);
    const lines = client.prng.pick(
      isVoid
        ? [
            ['MULTI', ...body, 'DISCARD'],
            ['MULTI', ...body, 'INCRBY', 'EXEC'],
          ]
        : [
            ['MULTI', ...body, 'EXEC'],
            ...(this.#hasLibrary ? [[`FCALL transfer 2 ${from} ${to} ${amount} ${id}`]] : []),
          ],
    );
    return {
      lines,
      record: (call) => this.#check.transfers.set(id, { ...transfer, call, isVoid }),
    };
  }

  /** The client computes the new balances, so only WATCH keeps another transfer from being undone. */
  async #transferWithWatch(client: RedisClient): Promise<void> {
    const transfer = this.#newTransfer(client);
    const { id, from, to, amount } = transfer;
    const [, read] = await client.send(`WATCH ${from} ${to}`, `MGET ${from} ${to}`);
    const { connection } = read!;
    const balances = await read!.ended;
    if (!Array.isArray(balances)) {
      await connection.send('UNWATCH')[0]!.ended;
      return;
    }
    if (client.prng.chance(0.3)) await client.think();
    connection.send('MULTI', `SET ${from} ${Number(balances[0]) - amount}`);
    if (client.prng.chance(0.2)) await client.think();
    const [, , call] = connection.send(
      `PUBLISH ${RECEIPTS} ${id}`,
      `SET ${to} ${Number(balances[1]) + amount}`,
      'EXEC',
    );
    this.#check.transfers.set(id, { ...transfer, call: call!, isVoid: false });
    await call!.ended;
  }

  #newTransfer({ prng }: RedisClient): Omit<Transfer, 'call' | 'isVoid'> {
    const [from, to] = prng.shuffle(ACCOUNTS);
    const id = `transfer-${this.#application.nextId()}`;
    return { id, from: from!, to: to!, amount: prng.int(1, 1_000) };
  }
}

/** Commands that a client pipelines. `record` receives the last of them. */
interface Step {
  readonly lines: readonly CommandLine[];
  readonly record: (call: Call) => void;
}
