import { expect, it } from 'vitest';

import { Output } from '../../../../src/cli/terminal/output.ts';
import { renderPassword } from '../../../../src/features/hosts/cli/render-access.ts';

it.each([
  ['redis://127.0.0.1:6379', /as in redis:\/\/shop:PASSWORD@127.0.0.1:6379\/1$/m],
  ['rediss://db1:6379', /as in rediss:\/\/shop:PASSWORD@db1:6379\/1$/m],
  [undefined, /as in rediss:\/\/shop:\S+, or redis:\/\/shop:\S+ at a gateway without TLS$/m],
])('suggests a URL that fits the gateway %s', (gatewayUrl, expected) => {
  let text = '';
  const stream = { write: (chunk: unknown) => (text += String(chunk)) };
  const output = new Output({ isJson: false, stdout: stream, stderr: stream });
  const user = { role: 'writer', name: 'shop', prefix: '', db: 1, isFlushDenied: false } as const;
  renderPassword(output, user, 'secret', gatewayUrl);
  expect(text).toMatch(expected);
});
