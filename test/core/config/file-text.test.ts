/** A file means the same however an editor saved it. */

import { describe, expect, it } from 'vitest';

import { readClusterConfig } from '../../../src/core/config/cluster-config.ts';
import { readConfigFile } from '../../../src/core/log/config/config-file.ts';
import { encodeLinksFile, parseLinksFile } from '../../../src/core/config/links-file.ts';
import { serverFields } from '../../../src/core/config/server-settings.ts';
import type { FileSystem } from '../../../src/core/base/platform/ports/index.ts';
import { NO_FAULT } from '../../../src/core/store/wire/link-fault.ts';

const NODE = `# Node 1, größer
configuration_id = 1
pid = 1
peers = [2, 3]
logger_file_path = "logs/node1.log"

[timing]
election_tick_timeout = 1000 # a comment
`;
const CLUSTER = `# A cluster
format = 1
cluster_id = "00112233445566778899aabbccddeeff"
`;

const utf8 = (text: string): Uint8Array => Buffer.from(text);
const utf16 = (text: string): Uint8Array => Buffer.from(`\uFEFF${text}`, 'utf16le');

const SAVED: Readonly<Record<string, (text: string) => Uint8Array>> = {
  'lines that end in CRLF': (text) => utf8(text.replaceAll('\n', '\r\n')),
  'a byte-order mark': (text) => utf8(`\uFEFF${text}`),
  'UTF-16': utf16,
  'UTF-16, the high byte first': (text) => Buffer.from(utf16(text)).swap16(),
  'UTF-16 and CRLF': (text) => utf16(text.replaceAll('\n', '\r\n')),
  'no newline at the end': (text) => utf8(text.trimEnd()),
  'blanks and tabs at the ends': (text) => utf8(text.replaceAll('\n', ' \t\n')),
  'tabs around =': (text) => utf8(text.replaceAll(' = ', '\t=\t')),
  'comments behind values': (text) => utf8(text.replaceAll(/(= .*)\n/g, '$1 # = "x"\n')),
};

function diskWith(bytes: Uint8Array): FileSystem {
  return {
    status: () => ({ kind: 'file', sizeBytes: bytes.length }),
    readFile: () => bytes,
  } as unknown as FileSystem;
}

function optionsIn(bytes: Uint8Array): unknown {
  const file = { fileSystem: diskWith(bytes), path: 'node1.toml' };
  const { options, server } = readConfigFile(file, serverFields([]));
  return { options, server };
}

describe.each(Object.entries(SAVED))('a file saved with %s', (_how, save) => {
  it('gives a node the same configuration', () => {
    expect(optionsIn(save(NODE))).toEqual(optionsIn(utf8(NODE)));
  });

  it('is rejected with the number of the invalid line', () => {
    const wrong = save(NODE.replace('election_tick_timeout = 1000', 'election_tick_timeout = 0'));
    expect(() => optionsIn(wrong)).toThrow('node1.toml:8: election_tick_timeout is 0;');
    expect(() => optionsIn(save(NODE.replace('[2, 3]', '[2, 3')))).toThrow(/node1.toml:[56]: /);
  });

  it('marks the same cluster', () => {
    const read = (bytes: Uint8Array): unknown =>
      readClusterConfig({ fileSystem: diskWith(bytes), path: 'cluster.toml' });
    expect(read(save(CLUSTER))).toEqual(read(utf8(CLUSTER)));
  });

  it('cuts the same links', () => {
    const fault = { ...NO_FAULT, isCut: true };
    const file = {
      faults: [{ from: 1, to: 2, fault, expiresAtEpochMs: undefined }],
      resets: [],
      disks: [],
    };
    const text = Buffer.from(encodeLinksFile(file)).toString();
    expect(parseLinksFile(save(text))).toEqual(file);
  });
});

describe('a value of TOML', () => {
  it.each([
    ['election_tick_timeout = 1_000'],
    ['election_tick_timeout = 0x3e8'],
    ['election_tick_timeout = +1000'],
    ['"election_tick_timeout" = 1000'],
    ["'election_tick_timeout' = 1000"],
  ])('is the same as %s', (spelling) => {
    const text = NODE.replace('election_tick_timeout = 1000', spelling);
    expect(optionsIn(utf8(text))).toEqual(optionsIn(utf8(NODE)));
  });

  it('is the same under a dotted key', () => {
    const [top = ''] = NODE.split('\n[timing]');
    const dotted = `timing.election_tick_timeout = 1000\n${top}`;
    expect(optionsIn(utf8(dotted))).toEqual(optionsIn(utf8(NODE)));
  });
});

describe('a file in another encoding', () => {
  it('is rejected with advice, and never decoded by guessing', () => {
    const latin1 = Buffer.from(NODE, 'latin1');
    const unmarked = Buffer.from(NODE, 'utf16le');
    for (const bytes of [latin1, unmarked]) {
      expect(() => optionsIn(bytes)).toThrow('node1.toml is not UTF-8 text');
    }
  });
});
