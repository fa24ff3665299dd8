/** Students learn the protocol from the playground's texts, so each one is checked in random runs. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { parseAddress } from '../../../src/lab/playground/model/address.ts';
import { Cluster } from '../../../src/lab/playground/model/cluster.ts';
import { fieldsOfServer } from '../../../src/lab/playground/model/fields.ts';
import { MoveError, STEP, type Move } from '../../../src/lab/playground/model/moves.ts';
import { Run } from '../../../src/lab/playground/model/run.ts';
import { linkBetween, type State } from '../../../src/lab/playground/model/state.ts';
import { meaningText } from '../../../src/lab/playground/model/wording.ts';
import { sweep } from '../../support/sweep.ts';
import { CLAUSES, DETAILS, MEANINGS, type Claim, type Facts } from './claims.ts';
import { Witness, type Turn } from './witness.ts';

const MOVES_PER_RUN = 400;

class Checker {
  readonly witness = new Witness();
  /** The kinds of statement that no run has made so far. */
  readonly unseen = new Set([...CLAUSES, ...DETAILS, ...MEANINGS].map(([pattern]) => pattern));
  readonly #expressions = new Map(
    this.unseen.values().map((each) => [each, new RegExp(`${each}(?:, and |, |[.?]$)`, 'y')]),
  );

  start(size: number): Cluster {
    this.witness.reset();
    return new Cluster(size);
  }

  /** Skips a move that is not possible. */
  play(cluster: Cluster, move: Move): void {
    const turnCount = this.witness.turns.length;
    try {
      const state = move.kind === 'step' ? cluster.step() : cluster.act(move);
      this.check(state, this.witness.turns.slice(turnCount));
    } catch (error) {
      if (!(error instanceof MoveError)) throw error;
    }
  }

  /** Checks the sentence and the details of a state, and the messages that its step sent. */
  check(state: State, turns: readonly Turn[]): void {
    const { actor, sentence, servers } = state;
    if (actor !== undefined) {
      const clauses = sentence.replace(`Server ${actor} `, '');
      this.#checkText(clauses, CLAUSES, this.#factsOf(actor, state));
    }
    for (const server of servers) {
      const facts = this.#factsOf(server.pid, state);
      for (const [name, , text] of fieldsOfServer(server, state))
        if (name === 'election' || name === 'disk') this.#checkText(text, DETAILS, facts);
    }
    for (const { sent, after: sender } of turns) {
      for (const message of sent) {
        const { body, to } = message;
        const origin = this.witness.turns.findLast(({ created }) =>
          created.some((each) => each.body === body),
        );
        const text = meaningText({ ...message, id: 0, fate: 'flying' });
        this.#checkText(text, MEANINGS, { body, to, creator: origin!.after, sender, state });
      }
    }
  }

  #factsOf(pid: number, state: State): Facts {
    const { witness } = this;
    return { ...witness.turns.findLast(({ after }) => after.pid === pid)!, state, witness };
  }

  /** The claims must cover the whole text, so that a new kind of statement cannot go unchecked. */
  #checkText<Subject>(text: string, claims: readonly Claim<Subject>[], subject: Subject): void {
    for (let at = 0; at < text.length;) {
      const [found] = claims.values().flatMap(([pattern, check]) => {
        const match = Object.assign(this.#expressions.get(pattern)!, { lastIndex: at }).exec(text);
        return match === null ? [] : [{ pattern, check, match }];
      });
      if (found === undefined) throw new Error(`no claim covers “${text.slice(at)}”`);
      const [clause, ...groups] = found.match;
      if (!found.check(subject, ...groups)) throw new Error(`“${clause}” is false in “${text}”`);
      this.unseen.delete(found.pattern);
      at += clause.length;
    }
  }
}

/** Few faults let entries be decided, and many let messages grow stale, so `calm` varies by run. */
function moveOf({ servers, packets, cutLinks }: State, pick: number, calm: number): Move {
  const [kind, target] = [pick % calm, Math.floor(pick / calm)];
  const among = <Item>(items: readonly Item[]) => items[target % items.length];
  const pidOf = (candidates: State['servers']) => among(candidates)?.pid ?? 1;
  const idOf = (fate: string) => among(packets.filter((each) => each.fate === fate))?.id ?? 0;
  const pid = pidOf(servers);
  const twice: Move[] = [
    { kind: 'recover', pid: pidOf(servers.filter(({ role }) => role === 'crashed')) },
    { kind: 'heal', links: [among(cutLinks) ?? '1-2'] },
    { kind: 'put', pid, key: `k${pick}`, value: 'v' },
    { kind: 'hold', id: idOf('flying') },
    { kind: 'release', id: idOf('held') },
  ];
  const moves: Move[] = [
    ...twice,
    ...twice,
    ...(['crash', 'stall', 'lead'] as const).map((each) => ({ kind: each, pid })),
    { kind: 'resume', pid: pidOf(servers.filter(({ disk }) => disk === 'stalled')) },
    { kind: 'cut', links: [linkBetween(pid, (Math.floor(target / 7) % servers.length) + 1)] },
    {
      kind: 'cut',
      links: servers.flatMap((to) => (to.pid === pid ? [] : linkBetween(pid, to.pid))),
    },
    { kind: 'drop', id: idOf('flying') },
  ];
  return moves[kind] ?? STEP;
}

/** Random runs rarely reach these cases, in which a server hears of a higher ballot but gets no Prepare. */
const RARE_RUNS = [
  '#free-3/20/cut:1-3:2-3/lead:3/2/heal:1-3/1/put:1:a:1',
  '#free-3/20/cut:1-3:2-3/lead:3/2/crash:3/recover:3/heal:1-3:2-3/20',
  '#free-3/20/cut:2-3/lead:2/15/put:2:a:1/25',
];

it('every explanation in a random run is true, and the runs reach every kind', async () => {
  const checker = new Checker();
  for (const { scene, moves } of RARE_RUNS.map(parseAddress)) {
    const cluster = checker.start(scene.size);
    for (const move of moves) checker.play(cluster, move);
  }
  const runs = fc.record({
    size: fc.constantFrom(3, 3, 5),
    calm: fc.constantFrom(30, 60, 120),
    showsHeartbeats: fc.constantFrom(false, false, true),
    picks: fc.array(fc.nat(999_999), { minLength: MOVES_PER_RUN, maxLength: MOVES_PER_RUN }),
  });
  const property = fc.property(fc.noBias(runs), ({ size, calm, showsHeartbeats, picks }) => {
    const cluster = checker.start(size);
    if (showsHeartbeats) cluster.act({ kind: 'heartbeats' });
    for (const pick of picks) {
      const move = moveOf(cluster.state, pick, calm);
      // An idle cluster takes no steps. Healing no link makes it run again, and changes nothing else.
      const isProbe = cluster.state.isIdle && move.kind === 'step' && pick % 8 === 0;
      if (isProbe) cluster.act({ kind: 'heal', links: [] });
      checker.play(cluster, move);
      if (isProbe) expect(cluster.state.sentence).toContain('nothing changes until you act');
    }
  });
  await fc.assert(property, { numRuns: sweep({ part: 40, whole: 400 }), endOnFailure: true });
  // Another seed may miss a rare kind by chance.
  if (process.env.OMNIKV_PROPERTY_SEED === undefined) expect([...checker.unseen]).toEqual([]);
});

it('a new leader learns an old decision from a Promise, and the check rejects another cause', () => {
  const checker = new Checker();
  const { scene, moves } = parseAddress('#election/26/crash:1/recover:1/9');
  const state = new Run(scene, moves).frames.at(-1)!;
  const cause = 'learns from a Promise that an earlier leader decided key=5';
  expect(state.sentence).toContain(cause);
  checker.check(state, []);
  const sentence = state.sentence.replace(cause, 'decides key=5 now that a majority has accepted');
  expect(() => checker.check({ ...state, sentence }, [])).toThrow('is false');
});
