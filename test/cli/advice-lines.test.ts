/** A printed command can be copied up to the end of its line. */

import ts from 'typescript';
import { describe, expect, it } from 'vitest';

import { wrapAdvice } from '../../src/cli/terminal/wrap-text.ts';
import * as actions from '../../src/core/base/advice/actions.ts';
import {
  layOut,
  leadOf,
  renderAdvice,
  renderSuggestions,
  SHELL,
  SUPERVISORS,
} from '../../src/core/base/advice/index.ts';
import { adviceFor, ERROR_IDS } from '../../src/core/base/errors.ts';
import {
  allTemplates,
  alternativesOf,
  templatesIn,
  type SourceTemplate,
} from '../support/advice-sources.ts';

const { advice, omnikv, recoverNodes } = actions;

describe('a command ends its line', () => {
  it.each([
    [advice`Run ${omnikv`why`}.`, 'Run omnikv why'],
    [advice`Run ${omnikv`why`}. Then wait.`, 'Run omnikv why\nThen wait.'],
    [advice`${omnikv`why`}, or ${omnikv`top`}`, 'omnikv why\nor omnikv top'],
    [advice`${advice`Run ${omnikv`why`}.`} Then wait.`, 'Run omnikv why\nThen wait.'],
    [advice`${omnikv`scan`} | ${omnikv`del --stdin`}.`, 'omnikv scan | omnikv del --stdin'],
  ])('whatever follows it: %#', (sentence, text) => {
    expect(renderAdvice(sentence)).toBe(text);
  });

  it('also if it has to run on another host', () => {
    const unit = { supervisor: 'systemd', name: 'kv', hasMembers: false, pid: 1 } as const;
    expect(renderAdvice(advice`To start it: ${recoverNodes(2)}`, unit)).toBe(
      'To start it (on the host of node 2): sudo systemctl start kv',
    );
  });

  it('and the indentation of the next line does not enter a quoted value', () => {
    expect(renderSuggestions([advice`${omnikv`get ${'a\nb'}`}, or wait`], SHELL)).toEqual([
      "  try: omnikv get 'a\nb'",
      '       or wait',
    ]);
  });

  it('and a narrow terminal does not split it', () => {
    const lines = layOut(advice`to go back in time: ${omnikv`undo a --db 1 --dry-run`}`, SHELL);
    expect(wrapAdvice(lines, 12)).toEqual([
      'to go back',
      'in time:',
      'omnikv undo a --db 1 --dry-run',
    ]);
  });

  it.each(SUPERVISORS)('in the steps of a supervisor: %s', (supervisor) => {
    const leads = [false, true].flatMap((hasMembers) =>
      ERROR_IDS.flatMap((id) =>
        layOut(adviceFor(id), { supervisor, name: 'kv-1', hasMembers }).map(leadOf),
      ),
    );
    expect(leads.filter((lead) => /(?:kubectl|systemctl|docker|helm) /.test(lead))).toEqual([]);
  });
});

describe('the text after a command', () => {
  const NOT_COMMANDS = ['advice', 'joinAdvice', 'RAISE_HEAP'];

  function isCommand(node: ts.Expression): boolean {
    const [name = ''] = /^\w+/.exec(node.getText()) ?? [];
    return ts.isObjectLiteralExpression(node) || (name in actions && !NOT_COMMANDS.includes(name));
  }

  function runsOn({ literals, expressions }: SourceTemplate): boolean {
    return expressions.some(
      (each, at) =>
        alternativesOf(each).some(isCommand) &&
        !/^(?:\.?$|[.;] |, (?:and|or|then) | (?:\||&&) )/.test(literals[at + 1]!),
    );
  }

  it('makes sense on a line of its own, in every sentence of the source', () => {
    const templates = allTemplates('advice');
    expect(templates.length).toBeGreaterThan(150);
    const wrong = templates.filter(runsOn).map(({ where }) => where);
    expect(wrong, 'move the command to the end of its clause').toEqual([]);
  });

  it.each([
    'advice`${omnikv`heal`} removes it`',
    'advice`Run ${elsewhere(again())} there.`',
    'const next = a ? stopNodes() : "x"; advice`${next}, which stops them`',
  ])('is noticed in %s', (text) => {
    expect(templatesIn('advice', 'a.ts', text).map(runsOn)).toEqual([true]);
  });
});
