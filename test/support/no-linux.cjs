/**
 * A preload (`--require`) that simulates a machine without /proc, abstract sockets and direct
 * writes.
 *
 * An attempt to use one fails as on other systems. It is also recorded in the file that
 * OMNIKV_TEST_ASKED names, because some callers would ignore the failure.
 */

const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const { Server, Socket } = require('node:net');

const { appendFileSync } = fs;
const { O_DIRECT } = fs.constants;

function refuse(what) {
  writeDown(what);
  throw Object.assign(new Error(`ENOENT: ${what}`), { code: 'ENOENT' });
}

/**
 * Packages still probe Linux details, because `process.platform` is unchanged here. One of them,
 * `isWsl`, is bundled into the command line's own files.
 */
function writeDown(what) {
  const { stack } = new Error(what);
  const caller = stack.split('\n').find((line) => / at /.test(line) && !line.includes(__filename));
  if (caller !== undefined && /node_modules| isWsl /.test(caller)) return;
  appendFileSync(process.env.OMNIKV_TEST_ASKED, `${stack}\n`);
}

function watch(object, name) {
  const original = object[name];
  if (typeof original !== 'function' || /^[A-Z_]/.test(name)) return;
  const watched = function (path, ...rest) {
    if (/^\/proc(?:\/|$)/.test(String(path))) {
      if (name !== 'existsSync') refuse(`${name} ${path}`);
      writeDown(`${name} ${path}`);
      return false;
    }
    if (name.startsWith('open') && (rest[0] & O_DIRECT) !== 0) refuse(`O_DIRECT ${path}`);
    return original.call(this, path, ...rest);
  };
  object[name] = Object.assign(watched, original);
}

for (const name of Object.keys(fs)) watch(fs, name);
for (const name of Object.keys(fs.promises)) watch(fs.promises, name);
for (const [{ prototype }, name] of [
  [Server, 'listen'],
  [Socket, 'connect'],
]) {
  const original = prototype[name];
  prototype[name] = function (...args) {
    const paths = args.flat().map((arg) => arg?.path ?? arg);
    if (paths.some((path) => typeof path === 'string' && path.startsWith('\0')))
      refuse(`${name} to an abstract socket`);
    return original.apply(this, args);
  };
}
syncBuiltinESMExports();
