/** A structural description of an API, and the search for what a newer one has removed or narrowed. */

/** A string is a primitive, a literal, `any`, or `#Name` for a type in `Report.types`. */
export type Shape = string | { readonly union: readonly Shape[] } | Generic | Members;

/** A type of the language or of Node, such as `Promise<T>`. */
interface Generic {
  readonly name: string;
  readonly of: readonly Shape[];
}

/** A name that ends in `?` is optional. */
export type Fields = Readonly<Record<string, Shape>>;

export interface Signature {
  /** By position: `0`, `1?`. */
  readonly takes: Fields;
  readonly gives: Shape;
}

export interface Members {
  readonly fields?: Fields;
  readonly calls?: readonly Signature[];
  readonly constructs?: readonly Signature[];
}

export interface Report {
  readonly values: Fields;
  readonly exportedTypes: Fields;
  readonly commands: Fields;
  readonly types: Fields;
}

/** Whether a program passes the value or receives it. An exported type alone does not say. */
type Direction = 'in' | 'out' | 'either';
const OPPOSITE = { in: 'out', out: 'in', either: 'either' } as const;

/** One line for each use of `before` that `after` no longer supports. Additions give none. */
export function breaksOf(before: Report, after: Report): string[] {
  const comparison = new Comparison(before, after);
  const breaks = [
    ...comparison.fields(before.values, after.values, 'out', ''),
    ...comparison.fields(before.exportedTypes, after.exportedTypes, 'either', ''),
    ...comparison.fields(before.commands, after.commands, 'in', 'omnikv'),
  ];
  return [...new Set(breaks)].sort();
}

class Comparison {
  readonly #before: Report;
  readonly #after: Report;
  /** A pair that is still being compared has no breaks yet, which ends the recursion. */
  readonly #results = new Map<string, string[]>();

  constructor(before: Report, after: Report) {
    this.#before = before;
    this.#after = after;
  }

  fields(before: Fields, after: Fields, direction: Direction, path: string): string[] {
    const at = (name: string) => `${path} ${name}`.trim();
    const required = Object.keys(after).filter((name) => !name.endsWith('?') && !(name in before));
    const breaks = direction === 'in' ? required.map((name) => `${at(name)}: now required`) : [];
    for (const [key, shape] of Object.entries(before)) {
      const name = key.replace(/\?$/, '');
      const now = after[name] ?? after[`${name}?`];
      if (now === undefined) breaks.push(`${at(name)}: removed`);
      else if (direction === 'out' && key === name && !(name in after) && now !== 'any') {
        breaks.push(`${at(name)}: now optional`);
      } else breaks.push(...this.#shapes(shape, now, direction, at(name)));
    }
    return breaks;
  }

  #shapes(before: Shape, after: Shape, direction: Direction, path: string): string[] {
    if (before === 'any' || after === 'any') return [];
    const [olds, news] = [alternatives(before, this.#before), alternatives(after, this.#after)];
    const breaks = olds.flatMap(splitByTag).flatMap((old) => {
      const attempts = news.flatMap((now) =>
        isSameKind(old, now) ? [this.#single(old, now, direction, path)] : [],
      );
      const [closest] = attempts.sort((a, b) => a.length - b.length);
      return closest ?? [`${path}: no longer ${typeof old === 'string' ? old : 'this object'}`];
    });
    const absences = ['undefined', 'null'].filter(
      (leaf) => news.includes(leaf) && !olds.includes(leaf),
    );
    if (direction === 'out' && !olds.includes('void'))
      breaks.push(...absences.map((leaf) => `${path}: may now be ${leaf}`));
    return breaks;
  }

  #single(before: Shape, after: Shape, direction: Direction, path: string): string[] {
    if (typeof before === 'string' || typeof after === 'string') return [];
    if ('name' in before && 'name' in after) {
      return before.of.flatMap((shape, at) =>
        this.#shapes(shape, after.of[at] ?? 'any', direction, path),
      );
    }
    const key = JSON.stringify([before, after, direction]);
    const known = this.#results.get(key);
    if (known !== undefined) return known;
    this.#results.set(key, []);
    const [old, now] = [before as Members, after as Members];
    const breaks = [
      ...this.fields(old.fields ?? {}, now.fields ?? {}, direction, path),
      ...this.#signatures(old.calls, now.calls, direction, `${path}()`),
      ...this.#signatures(old.constructs, now.constructs, direction, `new ${path}()`),
    ];
    this.#results.set(key, breaks);
    return breaks;
  }

  #signatures(
    before: Members['calls'],
    after: Members['calls'],
    direction: Direction,
    path: string,
  ): string[] {
    const takes = OPPOSITE[direction];
    return (before ?? []).flatMap((old) => {
      const attempts = (after ?? []).map((now) => [
        ...this.fields(old.takes, now.takes, takes, path),
        ...this.#shapes(old.gives, now.gives, direction, path),
      ]);
      return attempts.sort((a, b) => a.length - b.length)[0] ?? [`${path}: removed`];
    });
  }
}

function alternatives(shape: Shape, report: Report): Shape[] {
  if (typeof shape === 'string') {
    return shape.startsWith('#') ? alternatives(report.types[shape.slice(1)]!, report) : [shape];
  }
  return 'union' in shape ? shape.union.flatMap((part) => alternatives(part, report)) : [shape];
}

/** A variant with several tags is as good as one variant for each of them. */
function splitByTag(shape: Shape): Shape[] {
  if (typeof shape === 'string' || !('fields' in shape)) return [shape];
  const tags = shape.fields?.kind;
  if (typeof tags !== 'object' || !('union' in tags)) return [shape];
  return tags.union.map((kind) => ({ ...shape, fields: { ...shape.fields, kind } }));
}

function isSameKind(before: Shape, after: Shape): boolean {
  if (before === 'any' || after === 'any' || before === 'void') return true;
  if (typeof before === 'string' || typeof after === 'string') {
    return (
      before === after ||
      (after === 'string' && typeof before === 'string' && before.startsWith('"'))
    );
  }
  if ('name' in before || 'name' in after)
    return 'name' in before && 'name' in after && before.name === after.name;
  const [old, now] = [(before as Members).fields?.kind, (after as Members).fields?.kind];
  // Variants of a tagged union are matched by their tag.
  return (
    typeof old !== 'string' ||
    typeof now !== 'string' ||
    !old.startsWith('"') ||
    !now.startsWith('"') ||
    old === now
  );
}
