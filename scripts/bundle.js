/**
 * Makes one file of what is loaded where a start counts: a hundred files take longer to find and to
 * link than to run.
 *
 * - The short path (src/cli/short-path.ts) must hold nothing but our own code.
 * - A node (src/core/server/main.ts) takes along what it needs; its bundle lies beside its entry, from
 *   where both find the package. It is CommonJS, which Node loads without starting the threads for files (S14).
 * - Who alone imports a package takes it in: zod loads in 8 ms instead of 53, execa in 17 instead of 75.
 * - The command line (dist/command-line/) is all commands in one graph, whose files are as few as what
 *   they share allows: a command loads some dozens instead of two hundred, in 0.1 s less. oclif is one of
 *   them, and the same for all: that is another 0.1 s.
 *
 * - The library likewise (dist/esm/): a test that starts a cluster has it a fifth sooner. And once more
 *   for programs that say `require` (dist/cjs/): Jest cannot load an ES module, and TypeScript refuses
 *   one in a CommonJS file.
 *
 * - The dashboard's page (dist/page/) is three files that load nothing else.
 */

import { cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';

const inRoot = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const DIST = inRoot('dist');

/** Directories of the packages whose code is in a file of ours. */
const takenIn = new Set();

/** Gives the ids of the modules that are not our own. */
async function bundle(from, to, external = /^node:/) {
  const build = await rolldown({
    input: inRoot(from),
    platform: 'node',
    external,
    makeAbsoluteExternalsRelative: false,
    // @iarna/toml looks for node:util by it, and does without where it finds none.
    checks: { eval: false },
  });
  const { output } = await build.generate({
    file: inRoot(to),
    format: to.endsWith('.cjs') ? 'cjs' : 'esm',
    strict: to.endsWith('.cjs'),
    codeSplitting: false,
    comments: { legal: true, annotation: false, jsdoc: false },
  });
  await build.close();
  const [chunk] = output;
  await writeFile(inRoot(to), inAscii(chunk.code));
  return noteTakenIn(chunk.moduleIds);
}

function noteTakenIn(moduleIds) {
  const foreign = moduleIds.filter((id) => id.includes('node_modules'));
  for (const id of foreign) takenIn.add(/^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id)[0]);
  return foreign;
}

/** Our own modules stay the ones that others import, too: there is one of each class. */
async function takeInPackages(path) {
  await bundle(path, path, (id, importer) => {
    const isOurs = importer !== undefined && !importer.includes('node_modules');
    return id.startsWith('node:') || (isOurs && id.startsWith('.'));
  });
}

/**
 * Writes one graph of what the entries load, in as few files as what they share allows. `placeOf` is
 * the code that gives a module's address: what looks for a file beside its own finds it where the file
 * was, whatever chunk it came into.
 */
async function bundleGraph({ entries, placeOf, ...output }) {
  const keepPlaces = {
    name: 'keep-places',
    transform(code, id) {
      const isOurs = id.startsWith(DIST) && code.includes('import.meta.url');
      if (!isOurs) return null;
      return code.replaceAll('import.meta.url', placeOf(relative(DIST, id)));
    },
  };
  const build = await rolldown({
    input: Object.fromEntries(entries.map(([name, path]) => [name, join(DIST, path)])),
    platform: 'node',
    // oclif looks for typescript where commands are not compiled.
    external: /^node:|^typescript$/,
    plugins: [keepPlaces],
    // A dynamic import says what can wait, also where another file has loaded it before.
    checks: { eval: false, ineffectiveDynamicImport: false },
    // What a room's door names is loaded only by those who use it.
    treeshake: { moduleSideEffects: false },
  });
  await rm(output.dir, { recursive: true, force: true });
  const written = await build.write({
    ...output,
    entryFileNames: '[name].js',
    comments: { legal: true, annotation: false, jsdoc: false },
  });
  await build.close();
  noteTakenIn(written.output.flatMap(({ moduleIds = [] }) => moduleIds));
}

async function bundleCommandLine() {
  // Not dist/commands: it may hold a command that has gone.
  const names = await readdir(inRoot('src/commands'), { recursive: true });
  const commands = names
    .filter((name) => name.endsWith('.ts'))
    .map((name) => `commands/${name.replace(/ts$/, 'js')}`);
  const paths = [...commands, 'cli/main.js', 'cli/command-not-found.js', 'cli/help.js'];
  await bundleGraph({
    entries: paths.map((path) => [path.replace(/\.js$/, ''), path]),
    placeOf: (path) => `import.meta.resolve('#dist/${path}')`,
    dir: join(DIST, 'command-line'),
    format: 'esm',
    chunkFileNames: 'chunks/[name]-[hash].js',
  });
}

/** Its files lie side by side, and start the same nodes. */
async function bundleLibrary() {
  const { exports: doors } = JSON.parse(await readFile(inRoot('package.json'), 'utf8'));
  const modules = Object.values(doors).map((door) => {
    return relative(DIST, inRoot(door.import.types)).replace(/d\.ts$/, 'js');
  });
  const names = Object.values(doors).map((door) => basename(door.import.default, '.js'));
  for (const format of ['esm', 'cjs']) {
    await bundleGraph({
      entries: modules.map((path, index) => [names[index], path]),
      placeOf: (path) => `new URL('../${path}', import.meta.url).href`,
      dir: join(DIST, format),
      format,
      chunkFileNames: '[name]-[hash].js',
      // Jest refuses import() in a CommonJS file.
      dynamicImportInCjs: false,
    });
  }
  // A declaration counts as CommonJS by the package.json above it, so those get copies of their own.
  const dir = join(DIST, 'cjs');
  await writeFile(join(dir, 'package.json'), '{ "type": "commonjs" }\n');
  const declarations = await declarationsOf(modules);
  await Promise.all(declarations.map((path) => cp(join(DIST, path), join(dir, path))));
}

/** For a browser. The style sheet is small enough as it is written. */
async function bundlePage() {
  const build = await rolldown({
    input: inRoot('src/page/main.tsx'),
    platform: 'browser',
    tsconfig: inRoot('tsconfig.page.json'),
  });
  const { output } = await build.generate({
    format: 'esm',
    codeSplitting: false,
    minify: true,
    comments: { legal: true, annotation: false, jsdoc: false },
  });
  await build.close();
  const dir = join(DIST, 'page');
  await rm(dir, { recursive: true, force: true });
  await mkdir(dir, { recursive: true });
  await writeFile(join(dir, 'page.js'), output[0].code);
  for (const name of ['index.html', 'page.css', 'icon.svg']) {
    await cp(inRoot(`src/page/${name}`), join(dir, name));
  }
  noteTakenIn(output[0].moduleIds);
}

/** The declarations that the modules need, and no others. */
async function declarationsOf(modules) {
  const paths = new Set(modules.map((path) => path.replace(/\.js$/, '.d.ts')));
  for (const path of paths) {
    const text = await readFile(join(DIST, path), 'utf8');
    for (const [, from] of text.matchAll(/(?:from |import\()['"](\.[^'"]+)\.js['"]/g)) {
      paths.add(join(dirname(path), `${from}.d.ts`));
    }
  }
  return [...paths];
}

/** Whose code we hand on, and under which terms. */
async function writeLicences() {
  const texts = [...takenIn].sort().map(async (directory) => {
    const { name, version } = JSON.parse(await readFile(join(directory, 'package.json'), 'utf8'));
    const file = (await readdir(directory)).find((path) => /^licen[cs]e/i.test(path));
    if (file === undefined) throw new Error(`${name} has no licence text`);
    return `${name} ${version}\n\n${(await readFile(join(directory, file), 'utf8')).trim()}\n`;
  });
  const divider = `\n${'-'.repeat(80)}\n\n`;
  await writeFile(join(DIST, 'LICENCES.txt'), (await Promise.all(texts)).join(divider));
}

/** A process keeps its source, and one character beyond Latin-1 doubles the bytes of all of them. */
function inAscii(code) {
  const escaped = (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return code.replace(/[^\0-\x7f]/g, escaped);
}

const foreign = await bundle('dist/cli/short-path.js', 'dist/short-path.js');
if (foreign.length > 0) throw new Error(`the short path loads ${foreign.join(', ')}`);
await bundle('dist/core/server/main.js', 'dist/core/server/main.bundle.cjs');
await takeInPackages('dist/core/cluster/directory/cli-lock.js');
await takeInPackages('dist/core/cluster/processes/execa.js');
await takeInPackages('dist/core/config/config-schema.js');
await takeInPackages('dist/core/config/toml-document.js');
await bundleCommandLine();
await bundleLibrary();
await bundlePage();
await writeLicences();
