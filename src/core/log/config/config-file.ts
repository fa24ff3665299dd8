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
  tablesOfField,
  NESTED_TABLES,
  optionOf,
  QUORUM_KEYS,
  PROTOCOL_FIELDS,
  PROTOCOL_SETTINGS,
  tablesOf,
  type ConfigField,
  type Layout,
} from './config-fields.ts';
import type { OmniPaxosConfigOptions } from './config-options.ts';
import { checkProtocolOptions, type OptionProblem } from './config-schema.ts';
import { unknownKey } from '../../base/settings/setting.ts';
import {
  readTomlDocument,
  type ReadTomlOptions,
  type TomlDocument,
  type TomlTable,
} from '../../base/settings/toml-document.ts';

/** The settings of the process that runs the protocol, which share the protocol's file. */
export interface ServerFields {
  readonly fields: readonly ConfigField[];
  readonly check: (options: unknown) => readonly OptionProblem[];
}

/** For a file that holds only the protocol's settings. */
export const NO_SERVER_FIELDS: ServerFields = { fields: [], check: () => [] };

export interface ConfigFile {
  readonly options: OmniPaxosConfigOptions;
  /** The values of the `ServerFields` that the file sets, by option. */
  readonly server: Readonly<Record<string, unknown>>;
  readonly document: TomlDocument;
}

export function readConfigFile(read: ReadTomlOptions, server: ServerFields): ConfigFile {
  return new ConfigFileReader(readTomlDocument(read), server).read();
}

class ConfigFileReader {
  readonly #document: TomlDocument;
  readonly #server: ServerFields;
  readonly #fields: readonly ConfigField[];
  readonly #layout: Layout;
  readonly #problems: ConfigProblem[] = [];
  readonly #values = new Map<string, unknown>();
  /** The path of each option's key in the file. */
  readonly #places = new Map<string, readonly string[]>();

  constructor(document: TomlDocument, server: ServerFields) {
    this.#document = document;
    this.#server = server;
    this.#fields = [...PROTOCOL_FIELDS, ...server.fields];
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
      (option in PROTOCOL_SETTINGS ? protocol : server)[option] = value;
    }
    const found = [...checkProtocolOptions(protocol), ...this.#server.check(server)];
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
      const field = this.#fieldsIn(table).find((candidate) => candidate.key === key);
      if (field !== undefined) this.#take(field, path, value);
      else if (table === '' && tablesOf(this.#fields, this.#layout).includes(key))
        this.#enter(key, value);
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
      this.#reject(['cluster_config'], this.#missing('nodes', 'cluster_config'));
    } else if (!Array.isArray(nodes)) {
      this.#reject(path, this.#illegal('nodes', path));
    } else if (typeof pid === 'number' && !nodes.includes(pid)) {
      this.#reject(path, `nodes does not include pid ${pid}; allowed: ${this.#allowedOf('nodes')}`);
    } else if (nodes.indexOf(pid) !== nodes.lastIndexOf(pid)) {
      this.#reject(
        path,
        `nodes names node ${String(pid)} twice; allowed: ${this.#allowedOf('nodes')}`,
      );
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
    const field = this.#fields.find((candidate) => candidate.key === key);
    const other = layout === 'flat' ? 'nested' : 'flat';
    const isOfOther =
      field === undefined
        ? table === '' && tablesOf(this.#fields, other).includes(key)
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
    const here = this.#fieldsIn(table).map((candidate) => candidate.key);
    const tables = table === '' ? tablesOf(this.#fields, layout) : [];
    return unknownKey(name, [...here, ...tables], key);
  }

  #describeProblem(problem: OptionProblem): ConfigProblem {
    const [option = '', ...rest] = problem.path.map(String);
    const field = this.#fields.find((candidate) => candidate.option === option);
    const key = field?.key ?? option;
    const home = this.#places.get(option);
    if (home === undefined) {
      const table = tablesOfField(field ?? this.#fields[0]!, this.#layout)[0] ?? '';
      const message = this.#missing(key, table);
      return { place: this.#document.placeOf(table === '' ? [] : [table]), message };
    }
    const inner = QUORUM_KEYS.find((name) => optionOf(name) === rest[0]);
    const path = [...home, ...(inner === undefined ? rest : [inner])];
    const place = this.#document.placeOf(path);
    const written = home.at(-1) ?? key;
    if (problem.reason !== undefined) {
      const allowed = this.#allowedOf(written);
      return { place, message: `${written} ${problem.reason}; allowed: ${allowed}` };
    }
    if (problem.kind === 'missing') {
      return {
        place,
        message: `${written} lacks ${inner ?? key}; allowed: ${this.#allowedOf(written)}`,
      };
    }
    return { place, message: this.#illegal(written, path) };
  }

  #illegal(key: string, path: readonly string[]): string {
    const raw = this.#document.rawOf(path);
    const value = raw === undefined || raw === '' ? 'is invalid' : `is ${shown(raw)}`;
    const isItem = path.at(-1) !== key && /^[0-9]+$/.test(path.at(-1) ?? '');
    return `${key} ${isItem ? value.replace('is ', 'holds ') : value}; allowed: ${this.#allowedOf(key, path[0])}`;
  }

  #missing(key: string, table: string): string {
    return `${key} is missing; add it ${where(table)}; allowed: ${this.#allowedOf(key)}`;
  }

  /** `table` matters only for a key that several tables have. */
  #allowedOf(key: string, table = ''): string {
    const fields = this.#fields.filter((field) => field.key === key);
    return (fields.find((field) => field.flat.includes(table)) ?? fields[0])?.allowed ?? '';
  }

  #fieldsIn(table: string): readonly ConfigField[] {
    return this.#fields.filter((field) => tablesOfField(field, this.#layout).includes(table));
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

function where(table: string): string {
  return table === '' ? 'at the top level, above the first table' : `in [${table}]`;
}
