/** Runs one long search for bugs: `npm run soak -- NAME [OPTIONS]`. */

const USAGE = 64;
const SOAKS = {
  seeds: () => import('./soak/seeds.js'),
  crash: () => import('./soak/crash.js'),
  kill: () => import('./soak/kill.js'),
  power: () => import('./power-cuts.js'),
  steady: () => import('./soak/steady.js'),
  fuzz: () => import('./soak/fuzz.js'),
};

// The soak runs in this process, so it gets the signals and reads the remaining arguments.
const [name] = process.argv.splice(2, 1);
if (!Object.hasOwn(SOAKS, name)) {
  const names = Object.keys(SOAKS).join(', ');
  process.stderr.write(`Usage: npm run soak -- NAME [OPTIONS]\nThe soaks are ${names}.\n`);
  process.exit(USAGE);
}
await SOAKS[name]();
