import { expect, it } from 'vitest';

import { Interruption } from '../../src/cli/terminal/interruption.ts';

it('never listens for SIGPIPE, which would kill the process once the listener is removed', () => {
  const before = process.listenerCount('SIGPIPE');
  const interruption = new Interruption();
  interruption.begin();
  const during = process.listenerCount('SIGPIPE');
  interruption.end();
  expect(during).toBe(before);
});
