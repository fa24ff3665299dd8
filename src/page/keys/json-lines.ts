const TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;
const MAX_INDENT = 16;

/**
 * Indents a JSON object or array, and returns other text as one line. It copies the tokens, because
 * printing a parsed value would round large numbers, and drop or reorder keys.
 */
export function jsonLines(text: string): readonly string[] {
  try {
    if (typeof JSON.parse(text) !== 'object') return [text];
  } catch {
    return [text];
  }
  let depth = 0;
  const newline = () => `\n${'  '.repeat(Math.min(depth, MAX_INDENT))}`;
  const parts = text.match(TOKEN)!.map((token) => {
    const [opens, closes] = [/^[{[]$/.test(token), /^[}\]]$/.test(token)];
    depth += Number(opens) - Number(closes);
    if (closes) return newline() + token;
    if (opens || token === ',') return token + newline();
    return token === ':' ? ': ' : token;
  });
  return parts.join('').split('\n');
}
