/**
 * Keeps a spreadsheet from evaluating a CSV cell, in a way that can be undone exactly.
 *
 * An apostrophe goes before a cell that begins with a formula sign (`=`, `+`, `-`, `@`), its
 * full-width form, white space or a zero byte. One also goes before a formula sign that follows a
 * semicolon or a tab, because a spreadsheet in another locale begins a new cell there. Text that
 * already has apostrophes in such a place gets one more.
 */

const AT_START = String.raw`(?='*[\s\0=+\-@＝＋－＠])`;
const AFTER_SEPARATOR = String.raw`(?='*[ "]*[=+\-@])`;

const UNESCAPED = new RegExp(String.raw`^${AT_START}|(?<=[;\t])${AFTER_SEPARATOR}`, 'g');
const ESCAPED = new RegExp(String.raw`^'${AT_START}|(?<=[;\t])'${AFTER_SEPARATOR}`, 'g');

export function escapeFormulas(text: string): string {
  return text.replaceAll(UNESCAPED, "'");
}

export function unescapeFormulas(cell: string): string {
  return cell.replaceAll(ESCAPED, '');
}
