/** `replicate` in programs of their own, from the built package. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { execaNode } from 'execa';
import { afterAll, expect, it } from 'vitest';

import { ROOT } from '../style/sources.js';
import { until } from '../support/until.js';

const directory = mkdtempSync(join(tmpdir(), 'omnikv-bank-'));
const everyBank: Bank[] = [];
afterAll(async () => {
  await Promise.all(everyBank.map((bank) => bank.kill()));
  rmSync(directory, { recursive: true, force: true });
});

class Bank {
  readonly exited: Promise<unknown[]>;
  errorText = '';
  readonly #child;
  readonly #lines: AsyncIterator<string, undefined>;

  constructor(id: number, ids: string) {
    const program = join(ROOT, 'examples/replicated-bank.mjs');
    this.#child = spawn(process.execPath, [program, String(id), ids], { cwd: directory });
    this.#child.stdin.on('error', () => undefined);
    this.#child.stderr.on('data', (bytes: Buffer) => (this.errorText += bytes.toString()));
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    this.exited = once(this.#child, 'close');
    everyBank.push(this);
  }

  static async start(id: number, ids: string): Promise<Bank> {
    const bank = new Bank(id, ids);
    expect((await bank.#lines.next()).value, bank.errorText).toBe('ready');
    return bank;
  }

  /** Resolves to undefined if the process dies first. */
  async type(line: string): Promise<string | undefined> {
    this.#child.stdin.write(`${line}\n`);
    return (await this.#lines.next()).value;
  }

  /** Repeats a line that is safe to repeat, because a slow machine can exceed a deadline. */
  insist(line: string): Promise<string> {
    return until(async () => {
      const answer = await this.type(line);
      return answer?.startsWith('OMNIKV_') === false && answer;
    }, line);
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.exited;
  }

  end(): Promise<unknown[]> {
    this.#child.stdin.end();
    return this.exited;
  }
}

it('the bank keeps every transfer once, while its nodes are killed and one loses its disk', async () => {
  const banks = new Map(
    await Promise.all([1, 2, 3].map(async (id) => [id, await Bank.start(id, '1,2,3')] as const)),
  );
  // Transfer n moves 4^n, so digit n of the payee's balance in base 4 counts its executions.
  const funds = 4n ** 2_000n;
  const answers: (string | undefined)[] = [];
  const deposit = await banks.get(1)!.type(`deposit ann ${funds}`);
  expect(deposit).toBe('ok');

  const transfer = async (bank: Bank): Promise<string | undefined> => {
    const n = answers.push(undefined) - 1;
    return (answers[n] = await bank.type(`transfer ann bob ${4n ** BigInt(n)}`));
  };
  /** Kills a node while all nodes have transfers under way, and lets the others finish theirs. */
  const killUnderLoad = async (id: number): Promise<void> => {
    const killAt = answers.length + 20;
    const work = async (bank: Bank): Promise<void> => {
      for (let count = 0; count < 20; count++) {
        const answer = transfer(bank);
        if (answers.length === killAt) void banks.get(id)!.kill();
        if ((await answer) === undefined) return;
      }
    };
    await Promise.all([...banks.values()].map(work));
    await banks.get(id)!.exited;
    banks.delete(id);
  };

  for (const id of [3, 2, 1]) {
    await killUnderLoad(id);
    banks.set(id, await Bank.start(id, '1,2,3'));
  }

  await killUnderLoad(3);
  rmSync(join(directory, 'bank/3'), { recursive: true });
  const wiped = new Bank(3, '1,2,3');
  expect(await wiped.exited).toEqual([1, null]);
  expect(wiped.errorText).toContain('node 3 has lost its data');
  banks.set(4, await Bank.start(4, '1,2,4'));
  expect(await banks.get(4)!.insist('members 1,2,4')).toBe('ok');
  await killUnderLoad(1);

  await Promise.all([...banks.values()].map((bank) => bank.kill()));
  const last = await Promise.all([2, 4].map((id) => Bank.start(id, '1,2,4')));
  const [balances, other] = await Promise.all(last.map((bank) => bank.insist('balances')));
  expect(other).toBe(balances);
  const [ann, bob] = balances!.split(' ').map((pair) => BigInt(pair.split('=')[1]!));
  expect(ann! + bob!).toBe(funds);
  for (const [n, answer] of answers.entries()) {
    const isUnknown = answer === undefined || answer.startsWith('OMNIKV_UNKNOWN_OUTCOME');
    const allowed = isUnknown ? [0n, 1n] : [answer === 'ok' ? 1n : 0n];
    expect(allowed, `transfer ${n}: ${answer}`).toContain((bob! >> BigInt(2 * n)) & 3n);
  }
  expect(answers.filter((answer) => answer === 'ok').length).toBeGreaterThan(100);
  expect(await Promise.all(last.map((bank) => bank.end()))).toEqual([
    [0, null],
    [0, null],
  ]);
});

it('a node leaves no trace in its process, also in a worker thread', async () => {
  const { stdout } = await execaNode(join(ROOT, 'test/logic/machine/guest-program.js'), [
    join(directory, 'guest'),
  ]);
  expect(stdout.split('\n')).toEqual(['main: 6', 'worker: 6']);
});
