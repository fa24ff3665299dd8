import { describe, expect, it } from 'vitest';

import { stopsItsOtherLoops, stopsWithoutRetry } from './assertion-scenarios.ts';

describe('after a failed assertion, an archiver (Y15)', () => {
  it('tells the nodes and exits, and the next one continues the archive', () =>
    expect(stopsWithoutRetry()).resolves.toBeUndefined());

  it('neither puts nor deletes an object in any loop', () => {
    expect(stopsItsOtherLoops).not.toThrow();
  });
});
