/**
 * A Vite plugin that binds the names of a relative import once, when the importing module starts.
 *
 * Vite compiles every use of an imported name to a getter call, which V8 cannot inline and which
 * dominates the hot loops of codecs and simulations. A constant behaves the same as long as no
 * module exports a `let` and no files import each other. `vi.spyOn` cannot replace such an import, so
 * a test must pass a fake as an argument.
 */

import type { Plugin } from 'vitest/config';

/** The plugin runs after the TypeScript compiler, which prints an import on one line. */
const NAMED_IMPORT = /^import (\{[^}\n]+\}) from ("\.[^"\n]+");$/gm;

export const bindImports: Plugin = {
  name: 'omnikv:bind-imports',
  enforce: 'post',
  transform(source) {
    const code = source.replace(NAMED_IMPORT, (_, names: string, from: string, at: number) => {
      const pattern = names.replaceAll(' as ', ': ');
      return `import * as __module${at} from ${from}; const ${pattern} = __module${at};`;
    });
    // Every line keeps its number, so the compiler's source map remains valid.
    return { code, map: null };
  },
};
