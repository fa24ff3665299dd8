/**
 * Keeps a cluster's files out of commits, npm packages and images. An application may have a `config/`
 * or a `data/` of its own there, so the patterns name omnikv's files, and not those directories.
 */

import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';

import { packagePath } from '../../../base/package-path.js';
import type { ClusterLayout } from '../../../io/config/cluster-layout.js';
import { removeIfEmpty } from './cluster-files.js';

type Place = Pick<ClusterLayout, 'directory'>;

const SUBDIRECTORIES = ['config', 'data', 'logs', 'run', 'tls'];
/** A nested file that omnikv has created hides itself, so that a clone gets no empty `data/`. */
const ITSELF = '/.gitignore\n';
/** `Dockerfile.dockerignore` takes the place of `.dockerignore` for that one file. */
const DOCKER_IGNORE = /\.(?:docker|container)ignore$/;
const DOCKERFILE = /(?:^|\.)(?:Docker|Container)file(?:\.|$)/;

export function isIgnoreFile(name: string): boolean {
  return name === '.gitignore' || name === '.npmignore';
}

export function writeIgnoreFiles(place: Place): void {
  append(join(place.directory, '.gitignore'), readPatterns());
  hideFromPackages(place);
}

/**
 * npm disregards a project's `.gitignore` if it has an `.npmignore` or a list of `files`, but heeds
 * nested ones. No `.npmignore` is ever created, because it would turn off the `.gitignore` beside it.
 */
export function hideFromPackages({ directory }: Place): void {
  const names = namesIn(directory);
  for (const name of names) {
    if (name === '.npmignore' || DOCKER_IGNORE.test(name))
      append(join(directory, name), readPatterns());
  }
  if (!names.includes('package.json')) return;
  for (const subdirectory of SUBDIRECTORIES) {
    const path = join(directory, subdirectory);
    const patterns = patternsBelow(subdirectory);
    const existing = namesIn(path).filter(isIgnoreFile);
    for (const name of existing) append(join(path, name), patterns);
    if (existing.length === 0) append(join(path, '.gitignore'), patterns + ITSELF);
  }
}

/** Removes the file, unless the user has written any of it. */
export function removeGitIgnore({ directory }: Place): void {
  removeIfEqual(join(directory, '.gitignore'), readPatterns());
}

/** Also removes the directories that this leaves empty. `keepsData` spares the file in `data/`. */
export function removeNestedIgnores({ directory }: Place, keepsData: boolean): void {
  for (const name of SUBDIRECTORIES) {
    const path = join(directory, name);
    if (keepsData && name === 'data') continue;
    if (removeIfEqual(join(path, '.gitignore'), patternsBelow(name) + ITSELF)) removeIfEmpty(path);
  }
}

/**
 * Warns if an image could contain the cluster. Docker reads no nested ignore files, so this also
 * checks the directory of the command, if the cluster is below it. omnikv edits no file there.
 */
export function dockerWarning({ directory }: Place, workingDirectory: string): string | undefined {
  for (const context of [directory, workingDirectory]) {
    const [names, inner] = [namesIn(context), relative(context, directory)];
    const [top = ''] = inner.split(sep);
    if (top === '..' || !names.some((name) => DOCKERFILE.test(name))) continue;
    const hiding = inner === '' ? [headingOf(readPatterns())] : [inner, top, '*', '**'];
    const isHidden = names
      .filter((name) => DOCKER_IGNORE.test(name))
      .flatMap((name) => textOf(join(context, name)).split('\n'))
      .some((line) => hiding.includes(line.trim().replaceAll(/^(?:\*\*|\.)?\/|\/\**$/g, '')));
    if (isHidden) continue;
    const remedy = inner === '' ? "copy omnikv's section of .gitignore to" : `add ${inner} to`;
    return `the Dockerfile could copy the cluster's data and keys into an image: ${remedy} ${join(context, '.dockerignore')}`;
  }
  return undefined;
}

function readPatterns(): string {
  return readFileSync(packagePath('templates/gitignore'), 'utf8');
}

function headingOf(patterns: string): string {
  return patterns.slice(0, patterns.indexOf('\n'));
}

function patternsBelow(subdirectory: string): string {
  const [heading, ...lines] = readPatterns().split('\n');
  const below = lines.filter((line) => line.startsWith(`/${subdirectory}/`));
  const anchored = below.map((line) => line.slice(subdirectory.length + 1));
  // Yarn treats a leading slash as the root of the package, and only Yarn understands `./`.
  return [heading, ...anchored, ...anchored.map((line) => `.${line}`), ''].join('\n');
}

/** The patterns are added once, so that the user can edit them below their heading. */
function append(path: string, patterns: string): void {
  attempt(() => {
    const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
    if (text.includes(headingOf(patterns))) return;
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    appendFileSync(path, text === '' ? patterns : `\n${patterns}`, { mode: 0o600 });
  });
}

function removeIfEqual(path: string, text: string): boolean {
  if (textOf(path) !== text) return false;
  attempt(() => rmSync(path));
  return true;
}

function textOf(path: string): string {
  return attempt(() => readFileSync(path, 'utf8')) ?? '';
}

function namesIn(directory: string): string[] {
  return attempt(() => readdirSync(directory)) ?? [];
}

/** The cluster does not need these files, so a read-only one must not prevent a restore. */
function attempt<Result>(action: () => Result): Result | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}
