/**
 * Plans what `destroy` removes, and checks the plan before anything is changed.
 *
 * Files are selected by name, and directories are removed only if they end up empty. Symbolic links
 * to directories are followed, because data on another disk still belongs to the cluster.
 */

import { accessSync, constants, lstatSync, realpathSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

import { authorityFiles } from '../../../io/certificates/index.js';
import { OmnikvError } from '../../../base/errors.js';
import { machine } from '../../../io/platform/machine.js';
import {
  hasCode,
  listIfThere,
  reading,
  requireLinkTarget,
  removeIfEmpty,
  removeIfThere,
  writing,
} from './cluster-files.js';
import type { Cluster } from './find-cluster.js';
import { removeGitIgnore, removeNestedIgnores } from './ignore-files.js';
import { isSetAside, listSetAside } from './move-aside.js';

type Remains = Pick<Cluster, 'layout' | 'fileSystem'>;

export interface RemovalPlan {
  /** The marker `config/cluster.toml`, which makes a directory a cluster, is first if it exists. */
  readonly files: readonly string[];
  /** Each directory is listed after its subdirectories. */
  readonly directories: readonly string[];
}

export async function planRemoval({ layout, fileSystem }: Remains): Promise<RemovalPlan> {
  const { listDataDirectory } = await import('../../../io/storage/index.js');
  const { configDirectory, dataDirectory, logDirectory, runDirectory } = layout;
  const named = (directory: string, pattern: RegExp) => {
    const names = listIfThere(fileSystem, directory).filter((name) => pattern.test(name));
    return names.map((name) => join(directory, name));
  };
  const nodes = named(dataDirectory, /^node\d+(?:\.tmp)?$/);
  const data = nodes.map((path) => reading(path, () => listDataDirectory(fileSystem, path)));
  const keyFiles = authorityFiles(layout);
  const files = [
    ...named(configDirectory, /^cluster\.toml$/),
    ...named(configDirectory, /^(?:cluster\.toml\.\d+\.tmp|node\d+\.toml(?:\.\d+\.tmp)?)$/),
    ...named(configDirectory, /^cluster\.toml\.dev(?:\.\d+\.tmp)?$/),
    ...data.flatMap((contents) => contents.files),
    ...keyFiles,
    ...named(dataDirectory, /^node\d+\.members\.json(?:\.tmp)?$/),
    ...named(configDirectory, /^(?:(?:redis|backup)\.toml(?:\.\d+\.tmp)?|gateway\.password)$/),
    ...named(configDirectory, /^backup\.disks(?:\.\d+\.tmp)?$/),
    ...named(runDirectory, /^redis\d*\.(?:sock|report(?:\.json)?|json(?:\.\d+\.tmp)?)$/),
    ...named(logDirectory, /^(?:node\d+|redis\d*|backup)\.log(?:\.1)?$/),
    ...named(
      runDirectory,
      /^node\d+\.(?:sock|starved|verify|(?:spawn\.|failure\.|supervisor\.)?json.*)$/,
    ),
    ...named(
      runDirectory,
      /^(?:(?:links|members)\.json|dashboard\.(?:json|writers)|backup\.state|sockets|unused)(?:\.\d+\.tmp)?$|^probe\d+\.sock$/,
    ),
  ];
  const inNodes = data.flatMap(({ directories }) => directories);
  const top = [configDirectory, dataDirectory, logDirectory, ...keyFiles.map(dirname)];
  return {
    files: files.filter((path) => lstatOf(path)?.isDirectory() === false),
    directories: [...new Set([...inNodes, ...nodes, ...top])],
  };
}

/** Throws `OMNIKV_IO`, naming the path, if part of the plan would fail. */
export function checkRemoval(plan: RemovalPlan): void {
  for (const directory of plan.directories) requireLinkTarget(directory);
  const isMounted = machine.newMountCheck();
  for (const path of plan.files) {
    const problem = reading(path, () => isMounted(realPathOf(path)))
      ? 'it is a mount point (EBUSY)'
      : problemOf(path);
    if (problem !== undefined) {
      const message = `${path} cannot be removed: ${problem}; nothing was changed`;
      throw new OmnikvError('OMNIKV_IO', message, {
        suggestions: [`Check its owner and permissions: ls -ld ${dirname(path)} ${path}`],
      });
    }
  }
}

/** Carries out the plan. Returns the paths that were kept because omnikv did not create them. */
export function removeAll({ layout, fileSystem }: Remains, plan: RemovalPlan): readonly string[] {
  const { clusterFile, destroyedFile } = layout;
  // Without the marker the directory is not a cluster, so an interruption leaves nothing to start.
  if (plan.files.includes(clusterFile)) {
    writing(clusterFile, () => fileSystem.rename(clusterFile, destroyedFile));
  }
  for (const path of plan.files) removeIfThere(fileSystem, path);
  for (const directory of plan.directories) removeIfEmpty(directory);
  const setAside = listSetAside({ layout, fileSystem });
  if (setAside.length === 0) removeGitIgnore(layout);
  removeNestedIgnores(layout, setAside.some(isSetAside));
  removeIfThere(fileSystem, destroyedFile);
  removeIfEmpty(layout.configDirectory);
  const left = plan.directories.flatMap((directory) => {
    const isThere = lstatOf(directory) !== undefined;
    return (isThere ? listIfThere(fileSystem, directory) : []).map((name) => join(directory, name));
  });
  // Data that was moved aside is kept too, but is not listed as foreign.
  const foreign = left.filter((path) => !plan.directories.includes(path) && !isSetAside(path));
  return foreign.map((path) => relative(layout.directory, path));
}

/** Returns the reason why the file cannot be removed, or undefined if it can. */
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
    // EPERM means that the file is immutable. A file that is merely read-only can be removed.
    if (hasCode(error, 'EPERM')) return (error as Error).message;
  }
  return undefined;
}

function lstatOf(path: string) {
  return lstatSync(path, { throwIfNoEntry: false });
}

/** Resolves symbolic links in the parent directories, but not in the last component. */
function realPathOf(path: string): string {
  return join(realpathSync(dirname(path)), path.slice(dirname(path).length + 1));
}
