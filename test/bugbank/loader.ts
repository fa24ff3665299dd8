/**
 * Loads modules of this repository by path, with or without a mutant. No source file is changed.
 *
 * Only the modules from which a changed file can be reached get a new instance, under the query
 * `?mutant=ID`. The bank needs tens of thousands of instances, and Vite would compile each of them
 * and send it to the worker. vitest.config.ts therefore leaves this file and its imports to Node.
 */

import { readFileSync } from 'node:fs';
import { registerHooks, stripTypeScriptTypes, type ModuleHooks } from 'node:module';

import { applyEdits } from './apply-edits.ts';
import type { Edit, Load } from './mutant.ts';
import type * as Bank from './mutants.ts';

const ROOT = new URL('../../', import.meta.url).href;
/** The pattern runs on compiled code, which has no type imports. */
const IMPORT = /^(?:import|export) (?:[^;'"]* from )?'(\.[^']+\.ts)'|import\('(\.[^']+\.ts)'\)/gm;

const editsByQuery = new Map<string, readonly Edit[]>([['', []]]);
let hooks: ModuleHooks | undefined;

/** `query` is empty, or `?mutant=ID`. */
export function loaderOf(query: string): Load {
  return async <Module>(path: string) => {
    hooks ??= installHooks();
    if (!editsByQuery.has(query)) {
      const { MUTANTS } = await loaderOf('')<typeof Bank>('test/bugbank/mutants.ts');
      const mutant = MUTANTS.find(({ id }) => query === `?mutant=${id}`);
      if (mutant === undefined) throw new Error(`${query} names no mutant`);
      editsByQuery.set(query, mutant.edits);
    }
    return (await import(instanceOf(ROOT + path, query))) as Module;
  };
}

function installHooks(): ModuleHooks {
  return registerHooks({
    resolve(specifier, context, next) {
      const [parent, query] = splitQuery(context.parentURL ?? '');
      if (!isOwn(parent) || !/^\..*\.ts$/.test(specifier)) return next(specifier, context);
      return { url: instanceOf(new URL(specifier, parent).href, query), shortCircuit: true };
    },
    load(url, context, next) {
      const [file, query] = splitQuery(url);
      if (!isOwn(file)) return next(url, context);
      const edits = editsByQuery.get(query)!.filter((edit) => ROOT + edit.file === file);
      const source = edits.length === 0 ? codeOf(file) : compile(file, edits);
      return { format: 'module', source, shortCircuit: true };
    },
  });
}

function splitQuery(url: string): [file: string, query: string] {
  const at = url.indexOf('?');
  return at < 0 ? [url, ''] : [url.slice(0, at), url.slice(at)];
}

function isOwn(file: string): boolean {
  return file.startsWith(ROOT) && file.endsWith('.ts');
}

/** Adds the query to the URL only if the mutant can affect the file. */
function instanceOf(file: string, query: string): string {
  const isAffected = editsByQuery.get(query)!.some((edit) => reachOf(file).has(ROOT + edit.file));
  return isAffected ? file + query : file;
}

function compile(file: string, edits: readonly Edit[]): string {
  return stripTypeScriptTypes(applyEdits(readFileSync(new URL(file), 'utf8'), edits));
}

function cached<T>(compute: (file: string) => T): (file: string) => T {
  const results = new Map<string, T>();
  return (file) => results.getOrInsertComputed(file, compute);
}

const codeOf = cached((file) => compile(file, []));

const importsOf = cached((file) =>
  [...codeOf(file).matchAll(IMPORT)].map((match) => new URL(match[1] ?? match[2]!, file).href),
);

/** The file, and all files that it imports directly or indirectly. */
const reachOf = cached((file) => {
  const reached = new Set([file]);
  for (const each of reached) for (const next of importsOf(each)) reached.add(next);
  return reached;
});
