/** The bytes that protocol 14 added keep their meaning. */

import { expect, it } from 'vitest';

import { MAX_CLAIMED_LOGIN_BYTES } from '../../../../src/core/base/limits.ts';
import {
  decodeLoginClaim,
  encodeLoginClaim,
} from '../../../../src/core/store/wire/login-claim-codec.ts';
import { readRoot } from '../../../style/sources.ts';
import { bodyOf, valueOf } from './frames.ts';
import { request } from './protocol-samples.ts';

function recorded(name: string): string {
  return new RegExp(`^${name} (.*)$`, 'm').exec(readRoot('test/fixtures/protocol-14.txt'))![1]!;
}

it("a report of a gateway's connections has the recorded bytes", () => {
  const busiest = { id: 7, port: 51_234, commandsPerSecond: 600, command: 'get', keyPrefix: 'a:' };
  const rates = { commandsPerSecond: 700, inputBytesPerSecond: 8, outputBytesPerSecond: 9 };
  const client = { name: '', user: 'shop', host: 'app', connectionCount: 3, ...rates, busiest };
  const notice = { gateway: 'app/1', clients: [client] };
  const { value, bytes, decode } = request({ kind: 'gatewayConnections', notice });
  expect(Buffer.from(bytes).toString('hex')).toBe(recorded('gatewayConnections'));
  expect(decode(bytes)).toEqual(value);
});

it('a login claim has the recorded bytes', () => {
  const hex = recorded('loginClaim');
  expect(Buffer.from(encodeLoginClaim('zoë')).toString('hex')).toBe(hex);
  expect(valueOf(decodeLoginClaim(bodyOf(Uint8Array.from(Buffer.from(hex, 'hex')))))).toBe('zoë');
});

it('a report of outdated archives has the recorded bytes', () => {
  const places = ['s3://backups/shop'];
  const { value, bytes, decode } = request({ kind: 'outdatedPlaces', id: '0a1b', places });
  expect(Buffer.from(bytes).toString('hex')).toBe(recorded('outdatedPlaces'));
  expect(decode(bytes)).toEqual(value);
});

it('the agreement to a rescue has the recorded bytes', () => {
  const body = { kind: 'agreeToRescue', by: 3, takesOver: true, isCheck: false } as const;
  const { value, bytes, decode } = request(body);
  expect(Buffer.from(bytes).toString('hex')).toBe(recorded('agreeToRescue'));
  expect(decode(bytes)).toEqual(value);
});

it('a long login is cut off between two characters', () => {
  const login = valueOf(decodeLoginClaim(bodyOf(encodeLoginClaim(`a${'😀'.repeat(500)}`))));
  expect(login).toBe(`a${'😀'.repeat(MAX_CLAIMED_LOGIN_BYTES / 4 - 1)}`);
});
