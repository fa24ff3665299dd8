/** System-specific features appear only in the adapters of that system. */

import { describe, expect, it } from 'vitest';

import { sourceFiles } from './sources.ts';

const LINUX_ALONE = /\/proc\b|\bO_DIRECT\b|['"`]\\0\$?\{?[a-zA-Z]/;
const WHICH_SYSTEM = /\bprocess\.platform\b|\bos\.platform\(|\bOMNIKV_PLATFORM\b/;

describe('systems', () => {
  it('only platform/linux/ uses /proc, abstract sockets and direct writes', () => {
    const others = sourceFiles(['src', 'bin']).filter(
      ({ path }) => !path.startsWith('src/core/base/platform/linux/'),
    );
    const found = others.filter(({ text }) => LINUX_ALONE.test(text));
    expect(found.map(({ path }) => path)).toEqual([]);
  });

  it('only one file checks which system it runs on', () => {
    const found = sourceFiles(['src', 'bin']).filter(({ text }) => WHICH_SYSTEM.test(text));
    expect(found.map(({ path }) => path)).toEqual(['src/core/base/platform/system.ts']);
  });
});
