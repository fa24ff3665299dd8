/** Finds the tagged templates of advice in src/. */

import ts from 'typescript';

import { sourceFiles } from '../style/sources.ts';

export interface SourceTemplate {
  /** The file, the line and the text. */
  readonly where: string;
  readonly literals: readonly string[];
  readonly expressions: readonly ts.Expression[];
  readonly parent: ts.Node;
}

export function templatesIn(tag: string, path: string, text: string): SourceTemplate[] {
  const file = ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
  const found: SourceTemplate[] = [];
  const visit = (node: ts.Node): void => {
    ts.forEachChild(node, visit);
    if (!ts.isTaggedTemplateExpression(node) || node.tag.getText() !== tag) return;
    const { template, parent } = node;
    const spans = ts.isTemplateExpression(template) ? template.templateSpans : [];
    const head = ts.isTemplateExpression(template) ? template.head : template;
    const { line } = file.getLineAndCharacterOfPosition(node.getStart());
    found.push({
      where: `${path}:${line + 1} ${node.getText()}`,
      literals: [head.text, ...spans.map(({ literal }) => literal.text)],
      expressions: spans.map(({ expression }) => expression),
      parent,
    });
  };
  visit(file);
  return found;
}

export function allTemplates(tag: string): SourceTemplate[] {
  return sourceFiles(['src'])
    .filter(({ text }) => text.includes(`${tag}\``))
    .flatMap(({ path, text }) => templatesIn(tag, path, text));
}

/** Returns what an expression can stand for, through variables and conditions. */
export function alternativesOf(node: ts.Expression): readonly ts.Expression[] {
  const initializer = ts.isIdentifier(node) ? initializerOf(node) : undefined;
  if (initializer !== undefined) return alternativesOf(initializer);
  if (ts.isConditionalExpression(node))
    return [node.whenTrue, node.whenFalse].flatMap(alternativesOf);
  return ts.isParenthesizedExpression(node) ? alternativesOf(node.expression) : [node];
}

/** Returns the initializer of the nearest variable of this name. */
function initializerOf(name: ts.Identifier): ts.Expression | undefined {
  for (let scope: ts.Node | undefined = name.parent; scope !== undefined; scope = scope.parent) {
    const found = (ts.isBlock(scope) || ts.isSourceFile(scope) ? scope.statements : [])
      .flatMap((each) => (ts.isVariableStatement(each) ? each.declarationList.declarations : []))
      .find((declaration) => declaration.name.getText() === name.text);
    if (found !== undefined) return found.initializer;
  }
  return undefined;
}
