/**
 * Loads modules with a mutant of the bug bank applied: `import('…/follower.ts?mutant=22')`.
 *
 * The query is passed on to every relative import from which a changed file can be reached. All
 * other modules are shared with the tests, so a mutant costs only what it touches. No source
 * file is changed.
 */

import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Plugin } from 'vitest/config';

import type { Edit, Mutant } from './mutant.ts';
import type * as Bank from './mutants.ts';

const QUERY = /\?mutant=(\d+)$/;
/** Type imports vanish when a module is compiled. */
const IMPORT = /^(?:import|export) (?!type )(?:[^;'"]* from )?'(\.[^']+)'|import\('(\.[^']+)'\)/gm;

/**
 * The plugin for Vitest, which loads the bank when a test first asks for a mutant. The bank imports
 * most of src/, and Vitest bundles the imports of its configuration once for each project.
 */
export function bugBankPlugin(root: string): Plugin {
  let loaded: Promise<MutantPlugin> | undefined;
  const plugin = () => (loaded ??= loadBank(root).then((bank) => mutantPlugin(root, bank)));
  return {
    name: 'omnikv:bug-bank',
    enforce: 'pre',
    configureVitest(context) {
      // A mutant's imports depend on other files, so Vitest must not cache its modules between runs.
      context.defineCacheKeyGenerator(({ id }) => (QUERY.test(id) ? false : ''));
    },
    async resolveId(source, importer) {
      if (!QUERY.test(source) && !QUERY.test(importer ?? '')) return undefined;
      return (await plugin()).resolveId(source, importer);
    },
    load: async (id) => (QUERY.test(id) ? (await plugin()).load(id) : undefined),
  };
}

async function loadBank(root: string): Promise<readonly Mutant[]> {
  // With a literal path, Vitest would bundle the bank into its configuration.
  const url = pathToFileURL(join(root, 'test/bugbank/mutants.ts')).href;
  return ((await import(/* @vite-ignore */ url)) as typeof Bank).MUTANTS;
}

interface MutantPlugin {
  readonly name: string;
  resolveId(source: string, importer?: string): string | undefined;
  load(id: string): string | undefined;
}

export function mutantPlugin(root: string, mutants: readonly Mutant[]): MutantPlugin {
  const graph = new ImportGraph();
  const reachesEdit = new Map<string, boolean>();
  const editsOf = (id: number): readonly Edit[] => {
    const mutant = mutants.find((candidate) => candidate.id === id);
    if (mutant === undefined) throw new Error(`there is no mutant ${id}`);
    return mutant.edits;
  };
  const isTouched = (id: number, path: string): boolean => {
    const key = `${id} ${path}`;
    let answer = reachesEdit.get(key);
    if (answer === undefined) {
      const changed = editsOf(id).map(({ file }) => join(root, file));
      answer = changed.some((file) => graph.reaches(path, file));
      reachesEdit.set(key, answer);
    }
    return answer;
  };
  return {
    name: 'omnikv:mutant',
    resolveId(source, importer) {
      if (importer === undefined || !source.startsWith('.')) return undefined;
      const id = QUERY.exec(source)?.[1] ?? QUERY.exec(importer)?.[1];
      if (id === undefined) return undefined;
      const path = sourcePath(importer, source);
      if (isTouched(Number(id), path)) return `${path}?mutant=${id}`;
      if (QUERY.test(source)) throw new Error(`mutant ${id} does not reach ${source}`);
      return path;
    },
    load(id) {
      const mutant = QUERY.exec(id)?.[1];
      if (mutant === undefined) return undefined;
      const path = id.replace(QUERY, '');
      const edits = editsOf(Number(mutant)).filter(({ file }) => join(root, file) === path);
      return applyEdits(readFileSync(path, 'utf8'), edits);
    },
  };
}

/** Throws unless each edit matches exactly one place. */
export function applyEdits(text: string, edits: readonly Edit[]): string {
  let changed = text;
  for (const { file, find, replace } of edits) {
    const places = changed.split(find).length - 1;
    if (places !== 1) throw new Error(`${file}: ${places} places instead of one: ${find}`);
    changed = changed.replace(find, () => replace);
  }
  return changed;
}

class ImportGraph {
  readonly #imports = new Map<string, readonly string[]>();

  reaches(from: string, target: string): boolean {
    const seen = new Set<string>();
    const waiting = [from];
    for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
      if (path === target) return true;
      if (seen.has(path)) continue;
      seen.add(path);
      waiting.push(...this.#importsOf(path));
    }
    return false;
  }

  #importsOf(path: string): readonly string[] {
    let imports = this.#imports.get(path);
    if (imports === undefined) {
      const text = readFileSync(path, 'utf8');
      imports = [...text.matchAll(IMPORT)]
        .map((match) => sourcePath(path, match[1] ?? match[2] ?? ''))
        .filter((file) => file.endsWith('.ts'));
      this.#imports.set(path, imports);
    }
    return imports;
  }
}

function sourcePath(importer: string, source: string): string {
  const from = dirname(importer.replace(QUERY, ''));
  return resolve(from, source.replace(QUERY, ''));
}
