/** `replicate` in programs of their own, from the built package. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execaNode } from 'execa';
import { afterAll, expect, it } from 'vitest';

import { ROOT } from '../../style/sources.ts';
import { TypedProgram } from '../../support/typed-program.ts';

const directory = mkdtempSync(join(tmpdir(), 'omnikv-bank-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const spawnBank = (id: number, ids: string): TypedProgram =>
  new TypedProgram('replicated-bank.mjs', [String(id), ids], directory);
const startBank = (id: number, ids: string): Promise<TypedProgram> => spawnBank(id, ids).ready();

it('the bank keeps every transfer once, while its nodes are killed and one loses its disk', async () => {
  const banks = new Map(
    await Promise.all([1, 2, 3].map(async (id) => [id, await startBank(id, '1,2,3')] as const)),
  );
  // Transfer n moves 4^n, so digit n of the payee's balance in base 4 counts its executions.
  const funds = 4n ** 2_000n;
  const answers: (string | undefined)[] = [];
  const deposit = await banks.get(1)!.type(`deposit ann ${funds}`);
  expect(deposit).toBe('ok');

  const transfer = async (bank: TypedProgram): Promise<string | undefined> => {
    const n = answers.push(undefined) - 1;
    return (answers[n] = await bank.type(`transfer ann bob ${4n ** BigInt(n)}`));
  };
  /** Kills a node while all nodes have transfers under way, and lets the others finish theirs. */
  const killUnderLoad = async (id: number): Promise<void> => {
    const killAt = answers.length + 20;
    const work = async (bank: TypedProgram): Promise<void> => {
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
    banks.set(id, await startBank(id, '1,2,3'));
  }

  await killUnderLoad(3);
  rmSync(join(directory, 'bank/3'), { recursive: true });
  const wiped = spawnBank(3, '1,2,3');
  expect(await wiped.exited).toEqual([1, null]);
  expect(wiped.errorText).toContain('node 3 has lost its data');
  banks.set(4, await startBank(4, '1,2,4'));
  expect(await banks.get(4)!.insist('members 1,2,4')).toBe('ok');
  await killUnderLoad(1);

  await Promise.all([...banks.values()].map((bank) => bank.kill()));
  const last = await Promise.all([2, 4].map((id) => startBank(id, '1,2,4')));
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
  const { stdout } = await execaNode(join(ROOT, 'test/features/machine/state/guest-program.js'), [
    join(directory, 'guest'),
  ]);
  expect(stdout.split('\n')).toEqual(['main: 6', 'worker: 6']);
});
