/** A request kind that is only partly wired does not compile. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '../../../..');
const MESSAGES = 'store/wire/client-messages.ts';
const TABLE = 'store/wire/requests.ts';
const REPLIES = 'store/wire/server-reply-codec.ts';
const SERVICE = 'node/server/client-service.ts';
const READER = 'node/replica/requests/reader.ts';
const REPLICA = 'node/replica/replica.ts';
const CHECKED = [TABLE, REPLIES, SERVICE, READER, REPLICA];

/** Inserts `text` after `anchor` in a file below src/core. */
type Edit = readonly [file: string, anchor: string, text: string];

const pathOf = (file: string) => join(ROOT, 'src/core', file);
const config = ts.readConfigFile(join(ROOT, 'tsconfig.json'), (path) => ts.sys.readFile(path));
const { options } = ts.parseJsonConfigFileContent(config.config, ts.sys, ROOT);
const host = ts.createCompilerHost(options);
const parsed = new Map<string, ts.SourceFile | undefined>();

function filesWithErrors(files: readonly string[], edits: readonly Edit[]): string[] {
  const getSourceFile: ts.CompilerHost['getSourceFile'] = (path, target) => {
    const own = edits.filter(([file]) => pathOf(file) === path);
    if (own.length === 0) {
      if (!parsed.has(path)) parsed.set(path, host.getSourceFile(path, target));
      return parsed.get(path);
    }
    let source = readFileSync(path, 'utf8');
    for (const [, anchor, text] of own) {
      expect(source).toContain(anchor);
      source = source.replace(anchor, anchor + text);
    }
    return ts.createSourceFile(path, source, target);
  };
  const program = ts.createProgram(CHECKED.map(pathOf), options, { ...host, getSourceFile });
  const hasErrors = (file: string) =>
    program.getSemanticDiagnostics(program.getSourceFile(pathOf(file))).length > 0;
  return files.filter(hasErrors);
}

const KIND: Edit = [MESSAGES, 'export type ClientRequestBody =', ` | { readonly kind: 'probe' }`];

function row(columns: string, audit = 'always'): Edit {
  const rights = `role: 'admin', audit: '${audit}', reachOf: () => NO_DATA`;
  const codec = `write: noFields, read: () => ({ kind: 'probe' })`;
  return [
    TABLE,
    'export const REQUESTS = {',
    `probe: { code: 99, sinceVersion: 9, reply: 'pong', ${rights}, ${codec}, ${columns} },`,
  ];
}

const rowFor = (handler: string) =>
  row(`route: 'anyNode', isRelayable: false, handler: '${handler}'`);
const SERVED: Edit = [SERVICE, `case 'ping':`, ` case 'probe':`];

it('compiles a kind that has a row and a handler', () => {
  expect(filesWithErrors(CHECKED, [KIND, rowFor('clientService'), SERVED])).toEqual([]);
});

it.each<readonly [string, readonly Edit[], string]>([
  ['a kind without a row', [KIND], TABLE],
  [
    'a row without a route',
    [KIND, row(`isRelayable: false, handler: 'clientService'`), SERVED],
    TABLE,
  ],
  [
    'a relayable kind that only the client service serves',
    [KIND, row(`route: 'leader', isRelayable: true, handler: 'clientService'`), SERVED],
    TABLE,
  ],
  [
    "an admin's kind that is not audited",
    [KIND, row(`route: 'anyNode', isRelayable: false, handler: 'clientService'`, 'never'), SERVED],
    TABLE,
  ],
  ['a kind that the client service does not serve', [KIND, rowFor('clientService')], SERVICE],
  ['a kind that the reader does not serve', [KIND, rowFor('reader')], READER],
  ['a kind that the proposer does not serve', [KIND, rowFor('proposer')], REPLICA],
  [
    'a response without a codec',
    [[MESSAGES, 'export type ServerReplyBody =', ` | { readonly kind: 'probed' }`]],
    REPLIES,
  ],
])('rejects %s', (_name, edits, file) => {
  expect(filesWithErrors([file], edits)).toEqual([file]);
});
