/** The files of an application that shares its directory with a cluster. */

import { chmodSync, lstatSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** No process can have this id, so a temporary file with it looks abandoned. */
const DEAD_PID = 2 ** 22 + 1;

const words = (text: string): string[] => text.trim().split(/\s+/);

/** These only resemble omnikv's names, so they are in the way of nothing. */
export const SIMILAR_NAMES = words(`
  config/app.yml config/cluster.toml.bak config/node1.toml.bak config/node2.yml
  config/redis.toml.example config/app.json.${DEAD_PID}.tmp config/app.toml.${DEAD_PID}.tmp
  data/app.sqlite data/uploads/1.png data/node1.csv data/node2.bak/IDENTITY data/node3-old/log/1.seg
  data/old-photos/1.png data/old-20200101T000000.tar data/rescue/notes.txt data/rescue/newer/a
  logs/app.log logs/node1.log.2 logs/node1.log.gz logs/redis.log.old
  run/app.pid run/node1.json.bak run/node2.jsonl run/redis.pid
  tls/ca.crt tls/ca.key.bak tls/client.pem.old tls/join-us.key`);

/**
 * omnikv uses these names, but not for a few nodes without a port, a gateway or a backup. RocksDB also
 * has an IDENTITY and a LOCK.
 */
export const UNNEEDED_NAMES = words(`
  config/backup.disks config/gateway.password
  data/node77/IDENTITY data/node77/LOCK data/node77/members.json data/node77/upload.tmp
  logs/backup.log logs/node88.log logs/redis.log logs/redis.log.1
  run/backup.state run/dashboard.json run/dashboard.writers run/members.json run/node88.json
  run/redis.json run/redis.report
  tls/ca.key tls/ca.pem tls/ca.tmp tls/client.pem tls/phase.json`);

/** Writes the files as a user with the umask 002 would, and returns a function that describes them. */
export function addForeignFiles(directory: string, names: readonly string[]) {
  const paths = new Set<string>();
  for (const name of names) {
    mkdirSync(join(directory, dirname(name)), { recursive: true });
    writeFileSync(join(directory, name), `the application's ${name}\n`);
    chmodSync(join(directory, name), 0o664);
    paths.add(name);
    for (let folder = dirname(name); folder !== '.'; folder = dirname(folder)) {
      // A node refuses to listen in a folder that its group may write.
      chmodSync(join(directory, folder), folder === 'run' ? 0o755 : 0o775);
      paths.add(folder);
    }
  }
  const describe = (name: string): string => {
    const status = lstatSync(join(directory, name), { throwIfNoEntry: false });
    const content = status?.isFile() === true ? readFileSync(join(directory, name), 'utf8') : '';
    return status === undefined ? 'gone' : `${status.ino} ${status.mode.toString(8)} ${content}`;
  };
  return () => Object.fromEntries([...paths].map((name) => [name, describe(name)]));
}
