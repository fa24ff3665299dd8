const TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;
const MAX_INDENT = 16;
/** A frame of JavaScript or Java, of Python, or of PHP, after a line break or its JSON escape. */
const STACK_FRAME = /(?:\n|\\n)(?:(?: +|\t|\\t)at | {2}File |#\d+ )/;

/**
 * Indents a JSON object or array, and returns other text as one line. It copies the tokens, because
 * printing a parsed value would round large numbers, and drop or reorder keys. A stack trace keeps
 * its line breaks, also within a JSON string.
 */
export function jsonLines(text: string): readonly string[] {
  try {
    if (typeof JSON.parse(text) !== 'object') return [text];
  } catch {
    return STACK_FRAME.test(text) ? text.split('\n') : [text];
  }
  let depth = 0;
  const newline = () => `\n${'  '.repeat(Math.min(depth, MAX_INDENT))}`;
  const parts = text.match(TOKEN)!.map((token) => {
    const [opens, closes] = [/^[{[]$/.test(token), /^[}\]]$/.test(token)];
    depth += Number(opens) - Number(closes);
    if (closes) return newline() + token;
    if (opens || token === ',') return token + newline();
    if (STACK_FRAME.test(token))
      return token.replaceAll(/\\./g, (escape) => (escape === '\\n' ? newline() : escape));
    return token === ':' ? ': ' : token;
  });
  return parts.join('').split('\n');
}
