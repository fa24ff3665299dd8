/** Runs the drills that its arguments name, inside the lab. `--build` first builds the images. */

import { DRILLS } from './drills/index.js';
import { buildImages } from './lab.js';

for (const name of process.argv.slice(2)) {
  const print = (line) =>
    process.stdout.write(`${Math.round(process.uptime())} s, ${name}: ${line}\n`);
  if (name === '--build') {
    await buildImages();
    print('the images are built');
    continue;
  }
  try {
    for await (const line of DRILLS[name]()) print(line);
  } catch (error) {
    for (let each = error; each !== undefined; each = each.cause) print(`FAILED: ${each.stack}`);
    process.exitCode = 1;
  }
}
// A drill that has failed may have left a watch or a program behind.
process.exit();
