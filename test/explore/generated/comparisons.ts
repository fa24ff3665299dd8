/**
 * Finds the comparisons of ballots, rounds, indices and quorums in a source file, and derives their
 * mutants from the syntax alone. Unlike those of the bug bank, they are not chosen to fit a scenario.
 */

import { basename } from 'node:path';
import { parseSync, Visitor, type ESTree } from 'rolldown/utils';

/** The code that replaces a comparison, by the name of the change. */
type Changes = Readonly<Record<string, string>>;

export interface Comparison extends ESTree.Span {
  /** The function that contains the comparison. */
  readonly owner: string;
  /** The file, function and code. A line number would not survive unrelated edits. */
  readonly name: string;
  readonly changes: Changes;
}

/** Comparisons of times, sizes, ids and names affect no decision of Sequence Paxos. */
const UNRELATED = /tick|bytes|pid\b|== (from|true|undefined)\b|'|\.length (===|>) 0/i;
const REMOVED: Changes = { true: 'true', false: 'false' };
/** A comparator ignores one of its criteria. */
const IGNORED: Changes = { ignored: '0' };
const OTHER_OPERATORS: Readonly<Record<string, readonly string[]>> = {
  '<': ['<='],
  '<=': ['<'],
  '>': ['>='],
  '>=': ['>'],
  '===': ['<=', '>='],
  '!==': ['<', '>'],
};

/** The comparisons are in the order of the source, and an outer one precedes those inside it. */
export function comparisonsIn(file: string, code: string): Comparison[] {
  const textOf = ({ start, end }: ESTree.Span): string => code.slice(start, end);
  const found: Comparison[] = [];
  const counts = new Map<string, number>();
  let owner = '';
  let skipsUntil = 0;
  const add = (node: ESTree.Span, changes: Changes | undefined): void => {
    if (changes === undefined || node.start < skipsUntil) return;
    if (changes !== IGNORED && UNRELATED.test(textOf(node))) return;
    const place = `${basename(file, '.ts')}.${owner}`;
    const name = `${place}: ${textOf(node)
      .replaceAll(/this\.(#context\.)?/g, '')
      .replaceAll(/\s+/g, ' ')}`;
    const count = (counts.get(name) ?? 0) + 1;
    counts.set(name, count);
    const { start, end } = node;
    found.push({ start, end, owner, name: count > 1 ? `${name} (${count})` : name, changes });
  };
  new Visitor({
    FunctionDeclaration: ({ id }) => void (owner = id?.name ?? ''),
    MethodDefinition: ({ key }) => void (owner = textOf(key).replace('#', '')),
    AssignmentExpression: ({ left }) => void (skipsUntil = Math.max(skipsUntil, left.end)),
    MemberExpression: (node) => add(node, changesOfProperty(textOf(node))),
    BinaryExpression(node) {
      const isCriterion = node.operator === '-' && owner.startsWith('compare');
      const { left, operator, right } = node;
      add(node, isCriterion ? IGNORED : changesOfOperator(textOf(left), operator, textOf(right)));
    },
    CallExpression(node) {
      // A correct protocol behaves the same without its assertions.
      if (textOf(node.callee) === 'assert') skipsUntil = node.end;
      const isCriterion = textOf(node.callee).startsWith('compare') && owner.startsWith('compare');
      add(
        node,
        isCriterion ? IGNORED : changesOfCall(textOf(node.callee), node.arguments.map(textOf)),
      );
    },
  }).visit(parseSync(file, code).program);
  return found;
}

function changesOfOperator(left: string, operator: string, right: string): Changes | undefined {
  const others = OTHER_OPERATORS[operator]?.map(
    (other) => [other, `${left} ${other} ${right}`] as const,
  );
  return others && { ...REMOVED, ...Object.fromEntries(others) };
}

function changesOfProperty(code: string): Changes | undefined {
  // These properties hold the result of a comparison.
  if (/\.#?(isSynced|isReady)$/.test(code)) return REMOVED;
  if (!/\.(prepare|accept)Size$/.test(code)) return undefined;
  return { fewer: `${code} - 1`, swapped: swapped(code) };
}

function changesOfCall(callee: string, [first, second]: readonly string[]): Changes | undefined {
  if (callee === 'ballotsEqual') {
    return changesOfOperator(`mutation.compareBallots(${first}, ${second})`, '===', '0');
  }
  if (callee === 'maxBallot') return { first: first!, second: second! };
  if (/^Math\.(min|max)$/.test(callee) && second !== undefined) {
    return { first: `${callee}(${first})`, second: `${callee}(${second})` };
  }
  if (!/\.is(Prepare|Accept)Quorum$/.test(callee)) return undefined;
  return { ...REMOVED, fewer: `${callee}(${first} + 1)`, swapped: `${swapped(callee)}(${first})` };
}

/** Exchanges the two kinds of quorum, which differ only if they are flexible. */
function swapped(code: string): string {
  const others = { Prepare: 'Accept', Accept: 'Prepare', prepare: 'accept', accept: 'prepare' };
  return code.replace(/[Pp]repare|[Aa]ccept/, (kind) => others[kind as keyof typeof others]);
}
