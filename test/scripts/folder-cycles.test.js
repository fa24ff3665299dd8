import { describe, expect, it } from 'vitest';

import { folderCycles } from '../../scripts/support/folder-cycles.js';

const file = (source, ...imports) => ({
  source,
  dependencies: imports.map((resolved) => ({ resolved })),
});

describe('the check for folder cycles', () => {
  it('names the rarer direction, even if no files form a cycle', () => {
    const modules = [
      file('src/a/one.ts', 'src/a/b/two.ts', 'src/a/b/three.ts'),
      file('src/a/b/two.ts', 'src/a/four.ts'),
    ];
    expect(folderCycles(modules)).toEqual([
      { from: 'src/a/b', to: 'src/a', imports: ['src/a/b/two.ts → src/a/four.ts'] },
    ]);
  });

  it('reports a pair once if both directions are equally common', () => {
    const modules = [file('src/a/one.ts', 'src/b/two.ts'), file('src/b/two.ts', 'src/a/three.ts')];
    expect(folderCycles(modules)).toHaveLength(1);
  });

  it("accepts the library's entry point beside the shared files", () => {
    const modules = [
      file('src/core/index.ts', 'src/core/logic/kv/table.ts'),
      file('src/core/logic/kv/table.ts', 'src/core/base/errors.ts', 'src/core/logic/kv/row.ts'),
    ];
    expect(folderCycles(modules)).toEqual([]);
  });
});
