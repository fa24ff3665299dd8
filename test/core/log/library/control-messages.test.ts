import { expect, it } from 'vitest';

import {
  encodeMessage,
  jsonCodec,
  MessageReader,
  type ControlMessage,
} from '../../../../src/index.ts';
import { Programs } from './programs.ts';

const configuration = {
  configurationId: 2,
  members: [1, 2, 4],
  readQuorumSize: 2,
  writeQuorumSize: 2,
  sinceIdx: 5,
  lastPid: 4,
};
const report = { clusterName: 'shop', runId: 2 ** 47, configuration, decidedIdx: 9, durableIdx: 8 };
const request = { snapshotIdx: 7, digest: 2 ** 32 - 1, chunk: 3 };
const BODIES: ControlMessage['body'][] = [
  { kind: 'hello', ...report, entryDigest: 6 },
  { kind: 'helloReply', ...report, toRunId: 11, otherRunIdx: 12 },
  { kind: 'snapshotRequest', ...request },
  { kind: 'snapshotChunk', ...request, configuration, base64: 'AP8=' },
];
const header = { runId: report.runId };
const messageOf = (body: object) =>
  ({ configurationId: 2, from: 2, to: 1, body }) as ControlMessage;

it('control messages survive the codec, and keep their bytes', () => {
  const messages = BODIES.map(messageOf);
  const frames = messages.map((message) => Buffer.from(encodeMessage(message, jsonCodec())));
  expect(new MessageReader(jsonCodec()).push(Buffer.concat(frames))).toEqual(messages);
  expect(frames.map((frame) => frame.toString('base64'))).toMatchInlineSnapshot(`
    [
      "T0sBAx4AAAByp6nvAkABAgRzaG9wgICAgICAIAECAwECBAICBQQJCAEGvlr47A==",
      "T0sBAx4AAAByp6nvAkEBAgRzaG9wgICAgICAIAECAwECBAICBQQJCAsMDoLFlQ==",
      "T0sBAwsAAADfAG6IAkIBAgf/////DwMp4fFp",
      "T0sBAxgAAACu+MLKAkMBAgf/////DwMBAgMBAgQCAgUEAgD/ZcoBSA==",
    ]
  `);
});

const OPTIONAL = ['configuration', 'entryDigest'];

it.each(BODIES)('a server names each malformed field of $kind, and stays usable (Z9)', (body) => {
  const { server } = new Programs().start(1);
  for (const field of Object.keys(body))
    for (const value of [-1, {}, 'x'.repeat(70_000), ...(OPTIONAL.includes(field) ? [] : [null])])
      expect(() => server.handleIncoming(messageOf({ ...body, [field]: value }))).toThrow(
        `malformed message: body.${field}`,
      );
  server.handleIncoming({ ...messageOf(body), header });
  expect(server.takeOutgoingMessages()).not.toEqual([]);
});

it('a server without a name ignores control messages', () => {
  const { server } = new Programs({ clusterName: undefined }).start(1);
  server.takeOutgoingMessages();
  for (const body of BODIES) server.handleIncoming({ ...messageOf(body), header });
  expect(server.takeOutgoingMessages()).toEqual([]);
});

it.each(['', 'a\u001b[2J', 'é'.repeat(129), 5])('the clusterName %j is rejected', (name) => {
  expect(() => new Programs({ clusterName: name as string }).start(1)).toThrow(
    'clusterName must be',
  );
});
