/** Reads the public API of a built package: its declarations and its command manifest. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import type { Fields, Members, Report, Shape, Signature } from './shape.ts';

interface EntryPoint {
  readonly types?: string;
  readonly import?: EntryPoint;
}

interface Input {
  readonly type?: string;
  readonly char?: string;
  readonly options?: readonly string[];
  readonly required?: boolean;
  readonly multiple?: boolean;
  readonly hidden?: boolean;
}

type Manifest = Record<string, Record<'flags' | 'args', Record<string, Input>>>;

/** A name with one of these tags is not promised, and neither are the types that only it reaches. */
const UNPROMISED_TAGS = ['internal', 'deprecated'];

function isPromised({ valueDeclaration, declarations }: ts.Symbol): boolean {
  // A member of a mapped type, such as `Omit`, has only the declarations of the original member.
  return isPromisedDeclaration(valueDeclaration ?? declarations?.[0]);
}

function isPromisedDeclaration(declaration: ts.Node | undefined): boolean {
  const tags = declaration === undefined ? [] : ts.getJSDocTags(declaration);
  return !tags.some(({ tagName }) => UNPROMISED_TAGS.includes(tagName.text));
}

export function reportOf(root: string): Report {
  const read = (name: string): unknown => JSON.parse(readFileSync(join(root, name), 'utf8'));
  const { exports } = read('package.json') as { exports: Record<string, EntryPoint> };
  const entries = Object.entries(exports).flatMap(([path, entry]) => {
    const types = (entry.import ?? entry).types;
    return types === undefined ? [] : [{ name: `omnikv${path.slice(1)}`, file: join(root, types) }];
  });
  const program = ts.createProgram(
    entries.map(({ file }) => file),
    {
      strict: true,
      target: ts.ScriptTarget.ES2023,
      module: ts.ModuleKind.NodeNext,
      lib: ['lib.es2023.d.ts', 'lib.esnext.disposable.d.ts'],
      types: ['node'],
    },
  );
  const checker = program.getTypeChecker();
  const reader = new TypeReader(checker, join(root, 'dist'));
  const values: Record<string, Shape> = {};
  const exportedTypes: Record<string, Shape> = {};
  for (const { name, file } of entries) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(file)!)!;
    for (const exported of checker.getExportsOfModule(module)) {
      const symbol =
        exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      if (!isPromised(exported) || !isPromised(symbol)) continue;
      const key = `${name} ${exported.name}`;
      if (symbol.flags & ts.SymbolFlags.Value)
        values[key] = reader.shapeOf(checker.getTypeOfSymbol(symbol));
      if (symbol.flags & ts.SymbolFlags.Type)
        exportedTypes[key] = reader.shapeOf(checker.getDeclaredTypeOfSymbol(symbol));
    }
  }
  const { commands } = read('oclif.manifest.json') as { commands: Manifest };
  return { values, exportedTypes, commands: commandsOf(commands), types: reader.types };
}

function commandsOf(manifest: Manifest): Fields {
  const commands: Record<string, Shape> = {};
  for (const [id, { flags, args }] of Object.entries(manifest)) {
    const fields: Record<string, Shape> = {};
    const add = (name: string, { type, options, required, multiple }: Input): void => {
      const one = type === 'boolean' ? [type] : (options?.map((word) => `"${word}"`) ?? ['string']);
      fields[required === true ? name : `${name}?`] = {
        union: multiple === true ? [...one, 'many'] : one,
      };
    };
    for (const [name, flag] of Object.entries(flags)) {
      if (flag.hidden === true) continue;
      add(`--${name}`, flag);
      if (flag.char !== undefined) add(`-${flag.char}`, flag);
    }
    Object.values(args).forEach((argument, at) => add(`argument ${at + 1}`, argument));
    commands[`${id.replaceAll(':', ' ')}?`] = { fields };
  }
  return commands;
}

class TypeReader {
  readonly types: Record<string, Shape> = {};
  readonly #names = new Map<ts.Type, string>();
  readonly #checker: ts.TypeChecker;
  readonly #dist: string;

  constructor(checker: ts.TypeChecker, dist: string) {
    this.#checker = checker;
    this.#dist = dist;
  }

  shapeOf(type: ts.Type): Shape {
    const symbol = type.aliasSymbol ?? type.getSymbol();
    const isNamed =
      symbol !== undefined &&
      symbol.flags & (ts.SymbolFlags.TypeAlias | ts.SymbolFlags.Class | ts.SymbolFlags.Interface);
    if (!isNamed || (type.aliasSymbol !== undefined && !this.#isOurs(symbol)))
      return this.#expand(type);
    if (!this.#isOurs(symbol)) {
      const isGeneric = (type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference;
      const parameters = isGeneric ? this.#checker.getTypeArguments(type as ts.TypeReference) : [];
      return { name: symbol.name, of: parameters.slice(0, 2).map((inner) => this.shapeOf(inner)) };
    }
    // A class as a value has the symbol of its instances.
    if (symbol.flags & ts.SymbolFlags.Class && this.#checker.getTypeOfSymbol(symbol) === type)
      return this.#expand(type);
    return this.#reference(symbol.name, this.#checker.getDeclaredTypeOfSymbol(symbol));
  }

  #isOurs(symbol: ts.Symbol): boolean {
    return symbol.declarations?.[0]?.getSourceFile().fileName.startsWith(this.#dist) === true;
  }

  #isDeclaredElsewhere({ declarations = [] }: ts.Symbol): boolean {
    return declarations.some((each) => !each.getSourceFile().fileName.startsWith(this.#dist));
  }

  #reference(wanted: string, type: ts.Type): Shape {
    let name = this.#names.get(type);
    if (name === undefined) {
      for (name = wanted; name in this.types;) name += "'";
      this.#names.set(type, name);
      this.types[name] = 'any';
      this.types[name] = this.#expand(type);
    }
    return `#${name}`;
  }

  #expand(type: ts.Type): Shape {
    const checker = this.#checker;
    if (type.isUnion()) return { union: type.types.map((part) => this.shapeOf(part)) };
    const constraint = type.flags & ts.TypeFlags.TypeParameter ? type.getConstraint() : undefined;
    if (constraint !== undefined) return this.shapeOf(constraint);
    const parts = type.isIntersection() ? type.types : [type];
    // Unconstrained type parameters, and types that are computed from parameters, match anything.
    if (parts.some(({ flags }) => flags & (ts.TypeFlags.Instantiable | ts.TypeFlags.Unknown)))
      return 'any';
    const primitive = parts.find(({ flags }) => !(flags & ts.TypeFlags.Object));
    if (primitive !== undefined) return checker.typeToString(primitive);
    if (checker.isTupleType(type)) {
      return {
        name: 'tuple',
        of: checker.getTypeArguments(type as ts.TypeReference).map((part) => this.shapeOf(part)),
      };
    }
    return this.#members(type);
  }

  #members(type: ts.Type): Members {
    const isPublic = (declaration: ts.Declaration | undefined) =>
      declaration === undefined ||
      !(ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier);
    // A mapped property has no declaration. In a global such as AbortSignal, it comes from Node's types.
    const isShared = type.isClassOrInterface() && this.#isDeclaredElsewhere(type.symbol);
    const properties = this.#checker.getPropertiesOfType(type).filter((property) => {
      const isOwn = property.declarations === undefined ? !isShared : this.#isOurs(property);
      return (
        isOwn &&
        !/^(#|__|prototype$)/.test(property.name) &&
        isPublic(property.valueDeclaration) &&
        isPromised(property)
      );
    });
    const fields = properties.map((property): [string, Shape] => [
      property.flags & ts.SymbolFlags.Optional ? `${property.name}?` : property.name,
      this.shapeOf(this.#checker.getTypeOfSymbol(property)),
    ]);
    const calls = type
      .getCallSignatures()
      .filter(({ declaration }) => isPromisedDeclaration(declaration))
      .map((call) => this.#signature(call));
    const constructs = type
      .getConstructSignatures()
      .filter(({ declaration }) => isPublic(declaration))
      .map((call) => this.#signature(call));
    return {
      ...(fields.length > 0 && { fields: Object.fromEntries(fields) }),
      ...(calls.length > 0 && { calls }),
      ...(constructs.length > 0 && { constructs }),
    };
  }

  #signature(signature: ts.Signature): Signature {
    const takes = signature.parameters.map((parameter, at): [string, Shape] => {
      const declaration = parameter.valueDeclaration as ts.ParameterDeclaration;
      const isOptional =
        this.#checker.isOptionalParameter(declaration) || declaration.dotDotDotToken !== undefined;
      return [
        isOptional ? `${at}?` : `${at}`,
        this.shapeOf(this.#checker.getTypeOfSymbol(parameter)),
      ];
    });
    return { takes: Object.fromEntries(takes), gives: this.shapeOf(signature.getReturnType()) };
  }
}

/** JSON with one line for each export, member and flag, so that a diff shows what was added. */
export function formatReport(value: unknown, depth = 0, key = ''): string {
  const isOpen =
    depth < 2 ||
    (depth === 2 && JSON.stringify(value).startsWith('{"fields"')) ||
    (depth === 3 && key === 'fields');
  if (!isOpen) return JSON.stringify(value);
  const entries = Object.entries(value as object).sort(([a], [b]) => (a < b ? -1 : 1));
  const lines = entries.map(
    ([name, inner]) =>
      `${' '.repeat(depth + 1)}${JSON.stringify(name)}: ${formatReport(inner, depth + 1, name)}`,
  );
  return `{\n${lines.join(',\n')}\n${' '.repeat(depth)}}`;
}
