/**
 * Keeps omnikv's files out of commits, packages and images. An application may have a `config/` or a
 * `data/` of its own, so the patterns name omnikv's files, and not those directories.
 *
 * A project commits its `.gitignore`, so that file gets only a few lines, and each of the cluster's folders
 * gets a file that hides itself. Outside a project, one `.gitignore` has all patterns. A `.omnikv/` is hidden
 * as a whole.
 *
 * Each section of `templates/gitignore` is added to a file once, so that the user can edit it. A pattern
 * therefore reaches existing clusters only in a new section, whose heading no release has written.
 *
 * The cluster does not need ignore files, so the functions that write them return those that they could
 * not write, and never throw.
 */

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative, resolve } from 'node:path';

import { attempt } from '../../base/errors.ts';
import { packagePath } from '../../base/package-path.ts';
import { isLink, namesIn, removeIfEmpty, textOf } from './cluster-files.ts';
import { isNested } from './cluster-home.ts';
import { FOLDERS, listEntries, ownerOf } from './own-files.ts';
import type { ClusterFeature, Place } from './cluster-handle.ts';
import { placeAt } from './find-cluster.ts';

type Features = readonly ClusterFeature[];
type Section = readonly [heading: string, ...patterns: string[]];
/** Whether the cluster directory's `.gitignore` has the whole template, or only `AT_TOP`. */
type Form = 'full' | 'short';
type Addition = readonly [path: string, sections: readonly Section[]];

/** The template's files outside the five folders. The last wildcards also match a partial file. */
const IN_PROJECT: Section = [
  "# omnikv's data, secrets and saved keys",
  '/archive-copy/',
  '/data.old-[0-9]*T[0-9]*/',
  '/jobs-*.omnikv*',
  '/replaced-*.omnikv*',
];
/** Hatch and gcloud read no nested file, and would otherwise publish the data and secrets with the project. */
const AT_TOP: Section = [
  ...IN_PROJECT,
  '/config/*.password',
  '/data/node[0-9]*/',
  '/data/old-[0-9]*T[0-9]*/',
  '/tls/ca*.key',
  '/tls/client.pem',
];
const OF_NESTED = "# omnikv's data and secrets";
/** Unlike those of the template, this section gains a pattern for each new file. */
const OUTPUTS = "# omnikv's keys and backups";
/** A nested file that omnikv has created hides itself, so that a clone gets no empty `data/`. */
const ITSELF = '/.gitignore';
/** A rescue copies this cluster's `config/` and `tls/` over the real ones, where the user may have ignore files. */
const STAGED = '/data/rescue/new';
/** A project may ship a `tls/ca.pem` of its own. This comment then replaces that pattern (S15). */
const POSTPONED = /^# (\S+) is not omnikv's file$/;
/** `Dockerfile.dockerignore` takes the place of `.dockerignore` for that one file. */
const DOCKER_IGNORE = /\.(?:docker|container)ignore$/;
const DOCKERFILE = /(?:^|\.)(?:Docker|Container)file(?:\.|$)/;
/** The headings in existing files may name a release, and are still those of the template's sections. */
const RELEASE_IN_HEADING = /(?<=^# omnikv's \w+ files), as of [\d.]+/;
const STICKY = 0o1000;

export function isIgnoreFile(name: string): boolean {
  return ['.gitignore', '.npmignore', '.yarnignore'].includes(name);
}

export function writeIgnoreFiles({ layout: { directory }, features }: Place): void {
  const form = formOf(directory) ?? (isProjectFile(directory) ? 'short' : 'full');
  appendAll(forCluster(directory, form), features);
}

/** Covers the tools that a project has begun to use, and the patterns that a release has added. */
export function refreshIgnoreFiles({ layout: { directory }, features }: Place): string[] {
  return appendAll(forCluster(directory, formOf(directory)), features);
}

/** Undefined if the file has neither heading. A user who has removed it has chosen to do without the patterns. */
function formOf(directory: string): Form | undefined {
  const text = textOf(join(directory, '.gitignore'));
  if (text.includes(readSections()[0]![0])) return 'full';
  return text.includes(IN_PROJECT[0]) ? 'short' : undefined;
}

/** Whether the directory's `.gitignore` is, or would be, a file that a project commits. */
function isProjectFile(directory: string): boolean {
  if (directory.endsWith(STAGED)) return false;
  const isInProject = ['.git', 'package.json'].some((mark) => isInside(directory, mark));
  return isInProject || fs.existsSync(join(directory, '.gitignore'));
}

function forCluster(directory: string, form: Form | undefined): Addition[] {
  const [sections, gitignore] = [readSections(), join(directory, '.gitignore')];
  if (directory.endsWith(STAGED)) return [[gitignore, sections]];
  if (isNested(directory)) {
    const images = forImages(dirname(directory), [[OF_NESTED, `/${basename(directory)}`]]);
    return [[gitignore, [[OF_NESTED, '*']]], ...images];
  }
  const own = forPackages(directory, sections).flatMap(([path, all]): Addition[] => {
    if (path !== gitignore || form === 'full') return [[path, all]];
    return form === 'short' ? [[path, withYarn(directory, [IN_PROJECT]).with(0, AT_TOP)]] : [];
  });
  // If `files` names a folder, some package managers read no ignore file above that folder.
  const folders = form === 'short' || isInside(directory, 'package.json') ? FOLDERS : [];
  const inFolders = folders.flatMap((folder) => {
    const [path, below] = [join(directory, folder), sectionsBelow(folder)];
    const existing = forPackages(path, below).filter(([file]) => fs.existsSync(file));
    const created = forPackages(path, [[...below[0]!, ITSELF], ...below.slice(1)]);
    // git reads no `.npmignore`, so without the patterns above it, the folder needs a `.gitignore` in any case.
    const hasGitignore = fs.existsSync(join(path, '.gitignore'));
    if (form === 'short' && !hasGitignore) return [created[0]!, ...existing];
    return existing.length > 0 ? existing : created;
  });
  return [...own, ...inFolders, ...forImages(directory, sections)];
}

/** Hides a key, a backup or an archive, which need not exist yet. Outside a project it changes nothing. */
export function ignorePath(path: string, features: Features): string[] {
  const real = realPathOf(path);
  const nested = projectsAround(dirname(real)).find(isNested);
  if (nested !== undefined) return refreshIgnoreFiles(placeAt(nested, features));
  const directory = projectsAround(dirname(real)).find((each) => fs.existsSync(each));
  if (directory === undefined) return [];
  const name = relative(directory, real);
  if (isMatched(name, listedPatterns(directory)))
    return refreshIgnoreFiles(placeAt(directory, features));
  // One line covers the dated backups of a daily job.
  const pattern = patternOf(name).replaceAll(/\d[\d:T_-]{4,}\d/g, (date) =>
    date.replaceAll(/\d/g, '[0-9]'),
  );
  // The second pattern is for the partial file of a command that was killed.
  const sections: Section[] = [[OUTPUTS, pattern, '/*.omnikv-*.tmp']];
  const isProject = ['.git', '.gitignore', 'package.json'].some((mark) =>
    isInside(directory, mark),
  );
  const own = isProject ? forPackages(directory, sections) : [];
  return appendAll([...own, ...forImages(directory, sections)], features);
}

/**
 * git and the package managers heed nested files, and the nearest one decides. No `.npmignore` or
 * `.yarnignore` is ever created, because it would turn off the `.gitignore` beside it.
 */
function forPackages(directory: string, sections: readonly Section[]): Addition[] {
  const all = withYarn(directory, sections);
  const names = new Set(['.gitignore', ...namesIn(directory).filter(isIgnoreFile)]);
  return [...names].map((name) => [join(directory, name), all]);
}

function withYarn(directory: string, sections: readonly Section[]): readonly Section[] {
  const isBelowPackage = isInside(dirname(directory), 'package.json');
  return isBelowPackage ? [...sections, ...forYarn(sections)] : sections;
}

/** Yarn treats a leading slash as the root of the package, and only Yarn understands `./`. */
function forYarn(sections: readonly Section[]): Section[] {
  return sections.map((section) => withPrefix(section, '.', 'for Yarn'));
}

/** Docker reads no nested files, so each directory that may be the context of a build gets the patterns. */
function forImages(directory: string, sections: readonly Section[]): Addition[] {
  const real = realPathOf(directory);
  return projectsAround(real).flatMap((root) => {
    const [names, inner] = [namesIn(root), patternOf(relative(root, real))];
    const files = new Set(names.filter((name) => DOCKER_IGNORE.test(name)));
    if (names.some((name) => DOCKERFILE.test(name))) files.add('.dockerignore');
    const moved = sections.map((each) =>
      root === real ? each : withPrefix(each, inner, `in ${inner}`),
    );
    return [...files].map((name): Addition => [join(root, name), moved]);
  });
}

function withPrefix([heading, ...patterns]: Section, prefix: string, note: string): Section {
  const moved = patterns.filter((line) => line !== ITSELF).map((line) => prefix + line);
  return [`${heading} (${note})`, ...moved];
}

/** The tools disagree on backslashes, so a wildcard stands for each special character. */
function patternOf(name: string): string {
  return `/${name.replaceAll(/[\\*?[\]{}()|\p{Cc}]| $/gu, '?')}`;
}

/**
 * Removes the ignore files that omnikv alone has written, and the folders that this leaves empty. A file
 * stays while it hides anything, such as data that was moved aside or the keys that an undo has saved.
 * A `.dockerignore` above the directory always stays (S17).
 */
export function removeIgnoreFiles({ layout: { directory } }: Place): void {
  const sections = readSections();
  const inFolders = FOLDERS.flatMap((folder) =>
    namesIn(join(directory, folder)).map((name) => `${folder}/${name}`),
  );
  const hidden = [...namesIn(directory), ...inFolders].filter(
    // The command removes this one next.
    (name) => name !== 'config/cluster.toml.destroyed' && isMatched(name, allPatterns()),
  );
  if (hidden.length === 0) {
    for (const name of ['.gitignore', '.dockerignore'])
      removeIfOwn(join(directory, name), sections);
    removeIfOwn(join(directory, '.gitignore'), [AT_TOP]);
  }
  for (const folder of FOLDERS) {
    const path = join(directory, folder, '.gitignore');
    const isNeeded = hidden.some((name) => name.startsWith(`${folder}/`));
    if (isNeeded || isLink(dirname(path)) || !linesOf(textOf(path)).includes(ITSELF)) continue;
    if (removeIfOwn(path, sectionsBelow(folder))) removeIfEmpty(dirname(path));
  }
}

/** Returns the files of other programs that omnikv's patterns hide, relative to the directory. */
export function findHiddenFiles(place: Place): readonly string[] {
  const { directory } = place.layout;
  const [lines, patterns] = [linesIn(directory), listedPatterns(directory)];
  const entries = attempt(() => listEntries(place)) ?? [];
  return entries
    // The template of the gateway's settings suggests this name for a password.
    .filter(({ name }) => name !== 'config/redis.password' && !lines.includes(`!/${name}`))
    .filter((entry) => isMatched(entry.name, patterns) && entry.owner === 'foreign')
    .map(({ name }) => name);
}

/** The patterns of the folders' own files are made relative to the directory. */
function linesIn(directory: string): string[] {
  const names = namesIn(directory).filter((name) => isIgnoreFile(name) || DOCKER_IGNORE.test(name));
  const inFolders = FOLDERS.flatMap((folder) =>
    linesOf(textOf(join(directory, folder, '.gitignore'))).map((line) =>
      line.replace(/(?<=^!?)\//, `/${folder}/`),
    ),
  );
  return [...names.flatMap((name) => linesOf(textOf(join(directory, name)))), ...inFolders];
}

function listedPatterns(directory: string): string[] {
  const lines = linesIn(directory);
  return allPatterns().filter((pattern) => lines.includes(pattern));
}

/** The template's patterns are anchored, and use only `*` and `[0-9]`. */
function isMatched(name: string, patterns: readonly string[]): boolean {
  return patterns.some((pattern) => {
    const source = pattern.replace(/\/$/, '').replaceAll('.', '\\.').replaceAll('*', '[^/]*');
    return new RegExp(`^${source}(?:/|$)`).test(`/${name}`);
  });
}

/** Whether a pattern of the ignore file at `path` names a `tls/ca.pem` that is not omnikv's. */
function namesForeignAuthority(path: string, pattern: string, features: Features): boolean {
  if (!pattern.endsWith('/ca.pem')) return false;
  const file = join(dirname(path), pattern);
  return ownerOf(placeAt(dirname(dirname(file)), features), file) === 'foreign';
}

/** Returns the path and its ancestors. The root and a shared folder such as /tmp belong to no project. */
export function projectsAround(path: string): string[] {
  const isShared = path === tmpdir() || (attempt(() => fs.statSync(path).mode) ?? 0) & STICKY;
  return dirname(path) === path || isShared ? [] : [path, ...projectsAround(dirname(path))];
}

function isInside(directory: string, mark: string): boolean {
  return projectsAround(realPathOf(directory)).some((each) => fs.existsSync(join(each, mark)));
}

/** The tools do not follow links, so only the real location counts. The path need not exist. */
export function realPathOf(path: string): string {
  const full = resolve(path);
  return attempt(() => fs.realpathSync(full)) ?? join(realPathOf(dirname(full)), basename(full));
}

function readSections(): Section[] {
  const sections = fs.readFileSync(packagePath('templates/gitignore'), 'utf8').split(/^(?=#)/m);
  return sections.map(linesOf).map(([heading, ...patterns]) => [heading!, ...patterns]);
}

function allPatterns(): string[] {
  return [...readSections(), IN_PROJECT].flatMap(([, ...patterns]) => patterns);
}

function sectionsBelow(subdirectory: string): Section[] {
  return readSections().map(([heading, ...patterns]) => {
    const below = patterns.filter((line) => line.startsWith(`/${subdirectory}/`));
    return [heading, ...below.map((line) => line.slice(subdirectory.length + 1))];
  });
}

function appendAll(additions: readonly Addition[], features: Features): string[] {
  return additions.flatMap((addition) => append(addition, features));
}

/** Adds the sections that the file lacks, without the patterns that it lists, negates or has commented out. */
function append([path, sections]: Addition, features: Features): string[] {
  const write = () => {
    const text = fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : '';
    const lines = linesOf(text);
    const mentioned = new Set(lines.map((line) => line.replace(/^[#!]\s*/, '')));
    const isForeign = (pattern: string) => namesForeignAuthority(path, pattern, features);
    const standIn = (each: string) => (isForeign(each) ? `# ${each} is not omnikv's file` : each);
    const added = sections.flatMap(([heading, ...patterns]) => {
      const missing = patterns.filter((each) => !mentioned.has(each)).map(standIn);
      if (lines.includes(heading)) return heading.startsWith(OUTPUTS) ? missing : [];
      return missing.length === 0 ? [] : [heading, ...missing];
    });
    const postponed = lines.flatMap((line) => POSTPONED.exec(line)?.[1] ?? []);
    added.push(...postponed.filter((each) => !mentioned.has(each) && !isForeign(each)));
    if (added.length === 0) return [];
    fs.mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    const gap = /(?:^|\n)$/.test(text) ? '' : '\n';
    // The file has no secret. If only its owner could read it, another user's build or commit would fail.
    fs.appendFileSync(path, `${gap}${added.join('\n')}\n`, { mode: 0o644 });
    return [];
  };
  return attempt(write) ?? [path];
}

function removeIfOwn(path: string, sections: readonly Section[]): boolean {
  const own = new Set([...sections, ...forYarn(sections), ITSELF].flat());
  const lines = linesOf(textOf(path));
  if (lines[0] !== sections[0]![0] || !lines.every((line) => own.has(line) || POSTPONED.test(line)))
    return false;
  attempt(() => fs.rmSync(path));
  return true;
}

function linesOf(text: string): string[] {
  const lines = text.split(/\s*\n/).filter((line) => line !== '');
  return lines.map((line) => line.replace(RELEASE_IN_HEADING, ''));
}
