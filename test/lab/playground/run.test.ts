/** The playground without a browser. test/lab/playground.e2e.test.ts uses the page. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { formatAddress, parseAddress } from '../../../src/lab/playground/model/address.ts';
import { Agreement } from '../../../src/lab/playground/model/agreement.ts';
import { nearnessOf } from '../../../src/lab/playground/model/election.ts';
import { fieldsOfPacket } from '../../../src/lab/playground/model/fields.ts';
import { MoveError, STEP, type Move } from '../../../src/lab/playground/model/moves.ts';
import { Run } from '../../../src/lab/playground/model/run.ts';
import { SCENES } from '../../../src/lab/playground/model/scenes.ts';
import { linkBetween, storeOf, type State } from '../../../src/lab/playground/model/state.ts';
import { sweep } from '../../support/sweep.ts';

const GUIDED = SCENES.filter(({ chapters }) => chapters.length > 0);

function replay(address: string): Run {
  const { scene, moves } = parseAddress(address);
  return new Run(scene, moves);
}

const endOf = (address: string) => replay(address).frames.at(-1)!;
const valuesOf = ({ servers }: State, key: string) => servers.map((each) => storeOf(each).get(key));

describe('a scene', () => {
  // After a change to the protocol, update the file with -u, and check that the texts still hold.
  it('takes the steps that its texts describe', async () => {
    const lines = GUIDED.flatMap((scene) =>
      new Run(scene).frames.flatMap(({ part, sentence }, at, frames) => {
        if (part === 'intro') return [`# ${scene.title}`, '', scene.intro];
        if (typeof part !== 'number') return ['', scene.outcome, ''];
        const text = part === frames[at - 1]!.part ? [] : ['', scene.chapters[part]!.text];
        return [...text, `    ${sentence}`];
      }),
    );
    await expect(lines.join('\n')).toMatchFileSnapshot('scenes.txt');
  });

  it.each(GUIDED)('$id ends with the same logs if heartbeats are shown', ({ id }) => {
    const resultOf = ({ servers }: State) =>
      servers.map((each) => [each.promise, each.log, each.decidedIdx]);
    const end = endOf(`#${id}/heartbeats`);
    expect(end.part).toBe('outcome');
    expect(resultOf(end)).toEqual(resultOf(endOf(`#${id}`)));
  });
});

describe('the details', () => {
  const ringsOf = (state: State) => state.servers.map((each) => nearnessOf(each, state).metCount);

  it.each(GUIDED)('explain every field of every message in $id', ({ id }) => {
    const packets = replay(`#${id}/heartbeats`).frames.flatMap((frame) => frame.packets);
    for (const [, value, meaning] of packets.flatMap(fieldsOfPacket))
      expect(`${value} ${meaning}`).not.toMatch(/undefined|object/);
  });

  it.each(['election', 'overwrite', 'quorum-loss', 'constrained'])(
    'show a full ring before a timeout starts an election in %s',
    (id) => {
      const { frames } = replay(`#${id}/heartbeats`);
      const at = frames.findIndex(({ sentence }) => /timeout.*becomes a candidate/.test(sentence));
      const index = frames[at]!.actor! - 1;
      expect([ringsOf(frames[at - 1]!)[index], ringsOf(frames[at]!)[index]]).toEqual([3, 0]);
    },
  );

  it('show why a server holds back', () => {
    expect(ringsOf(endOf('#election'))).toEqual([0, 0, 0]);
    expect(ringsOf(endOf('#chained'))).toEqual([0, 0, 2]);
    expect(ringsOf(endOf('#constrained'))).toEqual([1, 0, 0, 0, 0]);
  });
});

describe('a run', () => {
  it('decides nothing while a majority of the disks stall', () => {
    const stalled = '#crash/stall:2/stall:3/put:1:a:1/20';
    expect(endOf(stalled)).toMatchObject({ isIdle: true, decided: [] });
    expect(valuesOf(endOf(`${stalled}/resume:2/20`), 'a')).toEqual(['1', '1', '1']);
  });

  it('is not idle while a leader waits for its disk as long as its followers once took', () => {
    const slowFollowers = '#crash/stall:2/stall:3/put:1:a:1/6/resume:2/resume:3/12';
    const { frames } = replay(`${slowFollowers}/stall:1/put:1:b:1/40`);
    expect(frames.map(({ sentence }) => sentence).join()).toContain('too slow to lead');
  });

  it('loses a promise in a crash only if it was not synced', () => {
    const promiseAfter = (steps: number) =>
      endOf(`#election/${steps}/crash:2/recover:2`).servers[1]!.promise.n;
    expect([promiseAfter(4), promiseAfter(5)]).toEqual([0, 1]);
  });

  it.each([
    ['#election/put:2:a:1', 'queues it until a leader can take it'],
    ['#crash/put:2:a:1', 'sends ProposalForward to server 1'],
    ['#crash/crash:2/crash:3/5/put:1:a:1', 'rejects it for lack of a majority'],
    ['#crash/lead:1', 'keeps its ballot'],
  ])('explains %s', (address, text) => {
    expect(endOf(address).sentence).toContain(text);
  });

  it('forgets the later steps when the user acts in the past', () => {
    const run = replay('#election').after(3, { kind: 'crash', pid: 1 });
    expect(formatAddress(run.scene, run.moves)).toBe('#election/3/crash:1');
  });

  it('keeps agreement under any moves, and its address replays every frame', async () => {
    const choices = fc.array(fc.tuple(fc.nat(39), fc.nat(59), fc.string({ unit: 'binary' })), {
      minLength: 200,
      maxLength: 200,
    });
    const property = fc.property(fc.constantFrom(...SCENES), fc.noBias(choices), (scene, picks) => {
      let run = new Run(scene, [{ kind: 'lead', pid: 1 }]);
      for (const pick of picks) {
        try {
          run = run.after(run.moves.length, moveOf(run.frames.at(-1)!, ...pick));
        } catch (error) {
          if (!(error instanceof MoveError)) throw error;
        }
      }
      expect(run.frames.at(-1)!.violation).toBeUndefined();
      const again = replay(formatAddress(scene, run.moves));
      expect(JSON.stringify(again.frames)).toBe(JSON.stringify(run.frames));
    });
    await fc.assert(property, { numRuns: sweep({ part: 10, whole: 200 }) });
  });
});

function moveOf(
  { servers, packets, cutLinks }: State,
  kind: number,
  target: number,
  key: string,
): Move {
  const pid = (target % servers.length) + 1;
  const id = packets[target % packets.length]?.id ?? 0;
  const moves: Move[] = [
    ...(['crash', 'recover', 'recover', 'stall', 'resume', 'resume', 'lead'] as const).map(
      (each) => ({ kind: each, pid }),
    ),
    ...(['drop', 'hold', 'release'] as const).map((each) => ({ kind: each, id })),
    { kind: 'put', pid, key, value: '%/:#' },
    { kind: 'put', pid, key: '__proto__', value: key },
    { kind: 'cut', links: [linkBetween(pid, (target % 4) + 1)] },
    { kind: 'heal', links: [cutLinks[0] ?? '1-2'] },
    target < 6 ? { kind: 'heartbeats' } : STEP,
  ];
  return moves[kind] ?? STEP;
}

it('the check of agreement notices a decision that contradicts an earlier one', () => {
  const agreement = new Agreement();
  agreement.check(endOf('#election').servers);
  expect(agreement.violation).toBeUndefined();
  agreement.check(endOf('#overwrite').servers);
  expect(agreement.violation).toBe('Server 1 decided key=new in place of an earlier decision.');
});

it.each([
  ['There is no scene “raft”.', '#raft'],
  ['“crash” is not an action.', '#election/crash'],
  ['“-1” is not an action.', '#election/-1'],
  ['“%E2%8” has a broken % escape.', '#election/put:1:a:%E2%8'],
  ['There is no server 4.', '#election/crash:4'],
  ['There is no link 1-1.', '#election/cut:1-1'],
  ['Message 99 is not in flight.', '#election/drop:99'],
  ['Server 1 has crashed. Recover it first.', '#election/crash:1/put:1:a:b'],
  ['A key and a value must each have 1 to 24 characters.', `#election/put:1:a:${'b'.repeat(25)}`],
  ['A run can have at most 100 puts.', `#election${'/put:1:a:b'.repeat(101)}`],
  ['It has more than 2000 steps.', `#election/${'9'.repeat(400)}`],
  ['It has more than 100000 characters.', `#election${'/0'.repeat(50_000)}`],
])('a bad link is rejected with: %s', (sentence, address) => {
  expect(() => replay(address)).toThrow(new MoveError(sentence));
});
