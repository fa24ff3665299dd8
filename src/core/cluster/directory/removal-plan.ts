/**
 * What a destroy removes, and whether it can: asked before anything is changed.
 *
 * Files by name, and directories if nothing else is in them. Both may be behind a symbolic link:
 * data on another disk is the cluster's data.
 */

import { accessSync, constants, lstatSync, realpathSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

import { OmnikvError } from '../../errors.js';
import { machine } from '../../platform/machine.js';
import {
  hasCode,
  listIfThere,
  reading,
  refuseLostLink,
  removeIfEmpty,
  removeIfThere,
  writing,
} from './cluster-files.js';
import type { Cluster } from './find-cluster.js';
import { isSetAside } from './move-aside.js';

type Remains = Pick<Cluster, 'layout' | 'fileSystem'>;

export interface RemovalPlan {
  /** The marker of the cluster comes first, if it is still there. */
  readonly files: readonly string[];
  /** Each after what lies in it. */
  readonly directories: readonly string[];
}

export async function planRemoval({ layout, fileSystem }: Remains): Promise<RemovalPlan> {
  const { listDataDirectory } = await import('../../storage/index.js');
  const { configDirectory, dataDirectory, logDirectory, runDirectory } = layout;
  const named = (directory: string, pattern: RegExp) => {
    const names = listIfThere(fileSystem, directory).filter((name) => pattern.test(name));
    return names.map((name) => join(directory, name));
  };
  const nodes = named(dataDirectory, /^node\d+(?:\.tmp)?$/);
  const data = nodes.map((path) => reading(path, () => listDataDirectory(fileSystem, path)));
  const files = [
    ...named(configDirectory, /^cluster\.toml$/),
    ...named(configDirectory, /^(?:cluster\.toml\.\d+\.tmp|node\d+\.toml(?:\.\d+\.tmp)?)$/),
    ...data.flatMap((contents) => contents.files),
    ...named(dataDirectory, /^node\d+\.members\.json(?:\.tmp)?$/),
    ...named(logDirectory, /^node\d+\.log(?:\.1)?$/),
    ...named(runDirectory, /^node\d+\.(?:sock|(?:spawn\.|failure\.)?json.*)$/),
    ...named(
      runDirectory,
      /^(?:links\.json|dashboard\.json|sockets)(?:\.\d+\.tmp)?$|^probe\d+\.sock$/,
    ),
  ];
  const inNodes = data.flatMap(({ directories }) => directories);
  return {
    files: files.filter((path) => lstatOf(path)?.isDirectory() === false),
    directories: [...new Set([...inNodes, ...nodes, configDirectory, dataDirectory, logDirectory])],
  };
}

/** Throws `OMNIKV_IO` if a part of the plan could not be removed, and names it. */
export function checkRemoval(plan: RemovalPlan): void {
  for (const directory of plan.directories) refuseLostLink(directory);
  const isMounted = machine.newMountCheck();
  for (const path of plan.files) {
    const problem = reading(path, () => isMounted(realPathOf(path)))
      ? 'it is mounted by itself (EBUSY)'
      : problemOf(path);
    if (problem !== undefined) {
      const message = `${path} cannot be removed: ${problem}; nothing was changed`;
      throw new OmnikvError('OMNIKV_IO', message, {
        suggestions: [`See whose it is: ls -ld ${dirname(path)} ${path}`],
      });
    }
  }
}

/** Gives what stays because somebody else has put it there. */
export function removeAll({ layout, fileSystem }: Remains, plan: RemovalPlan): readonly string[] {
  const { clusterFile, destroyedFile } = layout;
  // From here on the directory is no cluster, so an interruption leaves nothing that could start.
  if (plan.files.includes(clusterFile)) {
    writing(clusterFile, () => fileSystem.rename(clusterFile, destroyedFile));
  }
  for (const path of plan.files) removeIfThere(fileSystem, path);
  for (const directory of plan.directories) removeIfEmpty(directory);
  removeIfThere(fileSystem, destroyedFile);
  removeIfEmpty(layout.configDirectory);
  const left = plan.directories.flatMap((directory) => {
    const isThere = lstatOf(directory) !== undefined;
    return (isThere ? listIfThere(fileSystem, directory) : []).map((name) => join(directory, name));
  });
  // Old data that init --force has moved aside is kept without a word, wherever it lies.
  const foreign = left.filter((path) => !plan.directories.includes(path) && !isSetAside(path));
  return foreign.map((path) => relative(layout.directory, path));
}

/** What would keep us from removing the name; undefined: nothing. */
function problemOf(path: string): string | undefined {
  const directory = dirname(path);
  try {
    accessSync(directory, constants.W_OK | constants.X_OK);
  } catch (error) {
    return (error as Error).message;
  }
  const [own, above, file] = [process.getuid?.(), lstatOf(directory), lstatOf(path)];
  const isSticky = ((above?.mode ?? 0) & 0o1000) !== 0;
  if (isSticky && own !== 0 && own !== above?.uid && own !== file?.uid) {
    return 'it belongs to another user';
  }
  try {
    accessSync(path, constants.W_OK);
  } catch (error) {
    // An immutable file. One that is only read-only can be removed.
    if (hasCode(error, 'EPERM')) return (error as Error).message;
  }
  return undefined;
}

function lstatOf(path: string) {
  return lstatSync(path, { throwIfNoEntry: false });
}

/** Of the name itself, behind whatever links lead to it. */
function realPathOf(path: string): string {
  return join(realpathSync(dirname(path)), path.slice(dirname(path).length + 1));
}
