/** `txn` is short for `transaction`. */
export function withoutAlias(argv: readonly string[]): readonly string[] {
  return argv[0] === 'txn' ? ['transaction', ...argv.slice(1)] : argv;
}
