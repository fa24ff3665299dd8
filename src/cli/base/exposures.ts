/**
 * Finds the tools that would publish a file. git is asked. The rules of the package managers and of Docker
 * are evaluated here, because asking them would run the project's scripts or need a daemon.
 */

import { existsSync, opendirSync, type Dir } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { escape, minimatch } from 'minimatch';
import * as z from 'zod/mini';

import {
  DOCKER_IGNORE,
  projectsAround,
  textOf,
} from '../../core/management/cluster/directory/ignore-files.js';

interface Exposure {
  readonly tool: string;
  readonly product: string;
  readonly remedy: string;
}

/** A glob that is relative to `base`, and that also applies to everything below a match. */
interface Rule {
  readonly base: string;
  readonly glob: string;
  readonly isNegated: boolean;
}

/** `git check-ignore` exits with 0 for an ignored file, and with 128 outside a working tree. */
const NOT_IGNORED = 1;
const GIT_TIMEOUT_MS = 5_000;
const GLOB_OPTIONS = { dot: true, nocomment: true, nonegate: true };
const DOCKERFILE = /(?:^|\.)(?:Docker|Container)file(?:\.|$)/;
/** Only a package that has a name and is not private can be published. */
const MANIFEST = z.object({
  name: z.string(),
  private: z.optional(z.literal(false)),
  files: z.optional(z.array(z.string())),
});

/** `files` are the private files at or below `path`. All paths are absolute. */
export async function findExposures(path: string, files: readonly string[]): Promise<Exposure[]> {
  const isInGit = (await Promise.all(files.map(wouldGitAdd))).includes(true);
  const remedy = 'move it out of the repository, or list it in .gitignore';
  return [
    ...(isInGit ? [{ tool: 'git', product: 'a commit', remedy }] : []),
    ...projectsAround(path).flatMap((root) => [
      ...inPackage(root, path, files),
      ...inImages(root, path, files),
    ]),
  ];
}

/** Returns false if git is not installed. */
async function wouldGitAdd(file: string): Promise<boolean> {
  const hasRepository = [...projectsAround(file), '/'].some((each) =>
    existsSync(join(each, '.git')),
  );
  if (!hasRepository && process.env.GIT_DIR === undefined) return false;
  const { execa } = await import('execa');
  let cwd = dirname(file);
  while (!existsSync(cwd)) cwd = dirname(cwd);
  // A repository can name a program as its file monitor, which git would run.
  const args = [
    '-c',
    'core.fsmonitor=',
    'check-ignore',
    '--quiet',
    '--',
    `./${relative(cwd, file)}`,
  ];
  const { exitCode } = await execa('git', args, {
    cwd,
    reject: false,
    stdio: 'ignore',
    timeout: GIT_TIMEOUT_MS,
  });
  return exitCode === NOT_IGNORED;
}

/** A list of `files` turns off the ignore file beside the manifest, but not the nested ones. */
function inPackage(root: string, path: string, files: readonly string[]): Exposure[] {
  const manifest = readManifest(root);
  if (manifest === undefined) return [];
  const isYarn = projectsAround(root).some((each) => existsSync(join(each, 'yarn.lock')));
  const listed = manifest.files?.map((line) => ruleOf(root, line));
  const isForced = (file: string): boolean => isYarn && yarnLists(root, manifest.files ?? [], file);
  const isPacked = (file: string): boolean => {
    const rules: Rule[] = [];
    for (let base = dirname(file); base !== root; base = dirname(base))
      rules.unshift(...packageRules(base, { isYarn, root }));
    if (listed === undefined) rules.unshift(...packageRules(root, { isYarn, root }));
    return (listed === undefined || matches(listed, file)) && !matches(rules, file);
  };
  if (files.some(isForced)) {
    const remedy = `move it, or narrow the glob that matches it in "files" of ${join(root, 'package.json')}`;
    return [{ tool: 'Yarn', product: 'a package', remedy }];
  }
  if (!files.some(isPacked)) return [];
  const remedy =
    listed === undefined
      ? remedyIn(packageIgnoreFile(root), path)
      : `exclude it from "files" in ${join(root, 'package.json')}`;
  return [{ tool: isYarn ? 'Yarn' : 'npm', product: 'a package', remedy }];
}

/**
 * Whether an entry of `files` matches the file itself, and not only a directory above it. Yarn then packs
 * the file even from a directory that a nested ignore file excludes. A negated match wins in any position,
 * and an entry without a slash applies at every depth.
 */
function yarnLists(root: string, entries: readonly string[], file: string): boolean {
  const matching = entries.filter((line) =>
    minimatch(relative(root, file), ruleOf(root, line).glob, {
      ...GLOB_OPTIONS,
      matchBase: !line.includes('/'),
    }),
  );
  return matching.length > 0 && !matching.some((line) => line.startsWith('!'));
}

function readManifest(root: string): z.infer<typeof MANIFEST> | undefined {
  try {
    // `trim` also removes a byte order mark.
    return MANIFEST.parse(JSON.parse(textOf(join(root, 'package.json')).trim()));
  } catch {
    return undefined;
  }
}

function packageIgnoreFile(directory: string): string {
  const own = join(directory, '.npmignore');
  return existsSync(own) ? own : join(directory, '.gitignore');
}

/** Yarn treats a leading slash as the root of the package, and only Yarn understands `./`. */
function packageRules(base: string, { isYarn, root }: { isYarn: boolean; root: string }): Rule[] {
  return linesOf(packageIgnoreFile(base))
    .filter((line) => isYarn || !line.startsWith('./'))
    .map((line) => {
      const rule = ruleOf(isYarn && /^!?\//.test(line) ? root : base, line);
      return /\/./.test(line) ? rule : { ...rule, glob: `**/${rule.glob}` };
    });
}

/** Docker reads one ignore file for each Dockerfile, and no nested ones. All of its patterns start at the root. */
function inImages(root: string, path: string, files: readonly string[]): Exposure[] {
  const names = dockerFilesIn(root);
  const ignoreFiles = names
    .filter((name) => DOCKERFILE.test(name) && !DOCKER_IGNORE.test(name))
    .map((name) => {
      const choices = [
        `${name}.dockerignore`,
        `${name}.containerignore`,
        '.dockerignore',
        '.containerignore',
      ];
      return choices.find((each) => names.includes(each)) ?? '.dockerignore';
    });
  // An ignore file also marks the context of a Dockerfile in another directory.
  const all = new Set([...ignoreFiles, ...names.filter((name) => DOCKER_IGNORE.test(name))]);
  return [...all].flatMap((name) => {
    const rules = linesOf(join(root, name)).map((line) => ruleOf(root, line));
    if (files.every((file) => matches(rules, file))) return [];
    return { tool: 'Docker', product: 'an image', remedy: remedyIn(join(root, name), path) };
  });
}

/** The directory may be an archive with too many names to hold. One that cannot be listed has none. */
function dockerFilesIn(directory: string): string[] {
  const names: string[] = [];
  let entries: Dir | undefined;
  try {
    entries = opendirSync(directory);
    for (let entry; (entry = entries.readSync()) !== null;)
      if (DOCKERFILE.test(entry.name) || DOCKER_IGNORE.test(entry.name)) names.push(entry.name);
    return names.sort();
  } catch {
    return [];
  } finally {
    entries?.closeSync();
  }
}

function remedyIn(ignoreFile: string, path: string): string {
  const inner = relative(dirname(ignoreFile), path);
  if (inner !== '') return `add /${escape(inner)} to ${ignoreFile}`;
  return ignoreFile.endsWith('.gitignore')
    ? `list its files in ${ignoreFile}`
    : `copy omnikv's lines of .gitignore to the end of ${ignoreFile}`;
}

function linesOf(path: string): string[] {
  return textOf(path)
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'));
}

function ruleOf(base: string, line: string): Rule {
  const glob = line.replaceAll(/^!?(?:\.?\/)?|\/$/g, '');
  return { base, glob, isNegated: line.startsWith('!') };
}

/** The last rule that matches the file or one of its directories decides. */
function matches(rules: readonly Rule[], file: string): boolean {
  const last = rules.findLast(({ base, glob }) =>
    [glob, `${glob}/**`].some((each) => minimatch(relative(base, file), each, GLOB_OPTIONS)),
  );
  return last?.isNegated === false;
}
