/**
 * Parses a configuration file into options, or reports each problem with its line, its key and the
 * allowed values.
 *
 * The reader detects the layout, maps each key to its option (rejecting unknown and misplaced keys,
 * with a suggestion), and validates the options against the schema. It stops after the first stage
 * that finds problems, because the follow-up errors of a misspelled key are noise.
 *
 * A file has the nested layout if it contains `[cluster_config]` or `[server_config]`, and the flat
 * layout otherwise.
 */

import { configError, shown, type ConfigProblem } from '../../base/settings/config-problem.ts';
import {
  CONFIG_FIELDS,
  fieldOfOption,
  fieldsIn,
  tablesOfField,
  NESTED_TABLES,
  optionOf,
  QUORUM_KEYS,
  SERVER_SETTINGS,
  tablesOf,
  type ConfigField,
  type Layout,
} from './config-fields.ts';
import type { OmniPaxosConfigOptions, ServerOptions } from './config-options.ts';
import { checkProtocolOptions, checkServerOptions, type OptionProblem } from './config-schema.ts';
import { unknownKey } from '../../base/settings/setting.ts';
import {
  readTomlDocument,
  type ReadTomlOptions,
  type TomlDocument,
  type TomlTable,
} from '../../base/settings/toml-document.ts';

export interface ConfigFile {
  readonly options: OmniPaxosConfigOptions;
  readonly server: ServerOptions;
  readonly document: TomlDocument;
}

export function readConfigFile(read: ReadTomlOptions): ConfigFile {
  const document = readTomlDocument(read);
  const reader = new ConfigFileReader(document);
  return reader.read();
}

class ConfigFileReader {
  readonly #document: TomlDocument;
  readonly #layout: Layout;
  readonly #problems: ConfigProblem[] = [];
  readonly #values = new Map<string, unknown>();
  /** The path of each option's key in the file. */
  readonly #places = new Map<string, readonly string[]>();

  constructor(document: TomlDocument) {
    this.#document = document;
    const isNested = NESTED_TABLES.some((table) => document.root.has(table));
    this.#layout = isNested ? 'nested' : 'flat';
  }

  read(): ConfigFile {
    this.#readTable('', this.#document.root);
    this.#throwProblems();
    this.#nodesToPeers();
    this.#throwProblems();
    const protocol: Record<string, unknown> = {};
    const server: Record<string, unknown> = {};
    for (const [option, value] of this.#values) {
      (option in SERVER_SETTINGS ? server : protocol)[option] = value;
    }
    const found = [...checkProtocolOptions(protocol), ...checkServerOptions(server)];
    for (const problem of found) this.#problems.push(this.#describeProblem(problem));
    this.#throwProblems();
    return {
      options: protocol as unknown as OmniPaxosConfigOptions,
      server,
      document: this.#document,
    };
  }

  #readTable(table: string, entries: TomlTable): void {
    const prefix = table === '' ? [] : [table];
    for (const [key, value] of entries) {
      const path = [...prefix, key];
      const field = fieldsIn(table, this.#layout).find((candidate) => candidate.key === key);
      if (field !== undefined) this.#take(field, path, value);
      else if (table === '' && tablesOf(this.#layout).includes(key)) this.#enter(key, value);
      else this.#reject(path, this.#whyUnknown(table, key));
    }
  }

  #enter(table: string, value: unknown): void {
    if (value instanceof Map) this.#readTable(table, value as TomlTable);
    else this.#reject([table], `${table} must be a table: [${table}], with its keys below`);
  }

  #take(field: ConfigField, path: readonly string[], value: unknown): void {
    const earlier = this.#places.get(field.option);
    if (earlier !== undefined) {
      const place = this.#document.placeOf(earlier);
      this.#reject(
        path,
        `${path.join('.')} is given twice; ${earlier.join('.')} is already set in ${place}`,
      );
      return;
    }
    this.#places.set(field.option, path);
    const isTable = value instanceof Map;
    this.#values.set(field.option, isTable ? this.#readQuorum(path, value as TomlTable) : value);
  }

  #readQuorum(path: readonly string[], table: TomlTable): unknown {
    const quorum: Record<string, unknown> = {};
    for (const [key, value] of table) {
      if (QUORUM_KEYS.includes(key)) quorum[optionOf(key)] = value;
      else this.#reject([...path, key], unknownKey(key, QUORUM_KEYS));
    }
    return quorum;
  }

  /** Converts `nodes` of the nested layout (all nodes) to `peers` (all but this one). */
  #nodesToPeers(): void {
    if (this.#layout === 'flat') return;
    const nodes = this.#values.get('nodes');
    const pid = this.#values.get('pid');
    const path = this.#places.get('nodes') ?? [];
    this.#values.delete('nodes');
    if (nodes === undefined) {
      this.#reject(['cluster_config'], missing('nodes', 'cluster_config'));
    } else if (!Array.isArray(nodes)) {
      this.#reject(path, this.#illegal('nodes', path));
    } else if (typeof pid === 'number' && !nodes.includes(pid)) {
      this.#reject(path, `nodes does not include pid ${pid}; allowed: ${allowedOf('nodes')}`);
    } else if (nodes.indexOf(pid) !== nodes.lastIndexOf(pid)) {
      this.#reject(path, `nodes names node ${String(pid)} twice; allowed: ${allowedOf('nodes')}`);
    } else {
      // The schema knows only `peers`, so its errors must point to the line of `nodes`.
      this.#values.set(
        'peers',
        nodes.filter((node) => node !== pid),
      );
      this.#places.set('peers', path);
    }
  }

  #whyUnknown(table: string, key: string): string {
    const layout = this.#layout;
    const name = table === '' ? key : `${table}.${key}`;
    const field = CONFIG_FIELDS.find((candidate) => candidate.key === key);
    const other = layout === 'flat' ? 'nested' : 'flat';
    const isOfOther =
      field === undefined
        ? table === '' && tablesOf(other).includes(key)
        : tablesOfField(field, other).includes(table);
    if (layout === 'nested' && isOfOther) {
      return `${name} belongs to the flat layout, but the file has [cluster_config] or [server_config]: one file cannot mix the two layouts`;
    }
    const homes = field === undefined ? [] : tablesOfField(field, layout);
    if (field !== undefined && homes.length > 0) {
      return `${key} does not belong ${where(table)}; put it ${homes.map(where).join(' or ')}`;
    }
    if (isOfOther || field?.key === 'nodes') {
      return `${name} belongs to the nested layout, with [cluster_config] and [server_config]; in this layout, list the other nodes in peers`;
    }
    const here = fieldsIn(table, layout).map((candidate) => candidate.key);
    const tables = table === '' ? tablesOf(layout) : [];
    return unknownKey(name, [...here, ...tables], key);
  }

  #describeProblem(problem: OptionProblem): ConfigProblem {
    const [option = '', ...rest] = problem.path.map(String);
    const key = fieldOfOption(option)?.key ?? option;
    const home = this.#places.get(option);
    if (home === undefined) {
      const table =
        tablesOfField(fieldOfOption(option) ?? CONFIG_FIELDS[0]!, this.#layout)[0] ?? '';
      const message = missing(key, table);
      return { place: this.#document.placeOf(table === '' ? [] : [table]), message };
    }
    const inner = QUORUM_KEYS.find((name) => optionOf(name) === rest[0]);
    const path = [...home, ...(inner === undefined ? rest : [inner])];
    const place = this.#document.placeOf(path);
    const written = home.at(-1) ?? key;
    if (problem.reason !== undefined) {
      const allowed = allowedOf(written);
      return { place, message: `${written} ${problem.reason}; allowed: ${allowed}` };
    }
    if (problem.kind === 'missing') {
      return { place, message: `${written} lacks ${inner ?? key}; allowed: ${allowedOf(written)}` };
    }
    return { place, message: this.#illegal(written, path) };
  }

  #illegal(key: string, path: readonly string[]): string {
    const raw = this.#document.rawOf(path);
    const value = raw === undefined || raw === '' ? 'is invalid' : `is ${shown(raw)}`;
    const isItem = path.at(-1) !== key && /^[0-9]+$/.test(path.at(-1) ?? '');
    return `${key} ${isItem ? value.replace('is ', 'holds ') : value}; allowed: ${allowedOf(key, path[0])}`;
  }

  #reject(path: readonly string[], message: string): void {
    this.#problems.push({ place: this.#document.placeOf(path), message });
  }

  #throwProblems(): void {
    if (this.#problems.length === 0) return;
    const place = this.#problems[0]?.place ?? this.#document.name;
    throw configError(this.#problems, [`Edit ${place}, then try again.`]);
  }
}

/** `table` matters only for a key that several tables have. */
function allowedOf(key: string, table = ''): string {
  const fields = CONFIG_FIELDS.filter((field) => field.key === key);
  return (fields.find((field) => field.flat.includes(table)) ?? fields[0])?.allowed ?? '';
}

function where(table: string): string {
  return table === '' ? 'at the top level, above the first table' : `in [${table}]`;
}

function missing(key: string, table: string): string {
  return `${key} is missing; add it ${where(table)}; allowed: ${allowedOf(key)}`;
}
