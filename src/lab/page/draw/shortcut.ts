/** A letter is the same shortcut with Shift or Caps Lock. */
export function shortcutOf({ key }: KeyboardEvent): string {
  return /^[A-Z]$/.test(key) ? key.toLowerCase() : key;
}
