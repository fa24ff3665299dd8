import { stepOf } from '../../../../core/base/codec/tagged-json.ts';

/** An object of a patch. For a stored one, this tells how to find it in the state before the patch. */
export class Place {
  /** Undefined for a new object. */
  readonly stored: object | undefined;
  /** Undefined for the holder of the state. */
  readonly parent: Place | undefined;
  /** The key in the parent, which is a `Place` if it is an object. For `key`, a position. */
  readonly key: unknown;
  readonly code: 'at' | 'key';
  /** The object's number in the patch, once it has one. */
  number: number | undefined;

  constructor(
    stored: object | undefined,
    parent?: Place,
    key?: unknown,
    code: 'at' | 'key' = 'at',
  ) {
    this.stored = stored;
    this.parent = parent;
    this.key = key;
    this.code = code;
  }

  /** The accesses that lead here from the state, for an error message. */
  get path(): string {
    const steps: string[] = [];
    for (let { parent, key } = this as Place; parent?.parent; { parent, key } = parent)
      steps.push(stepOf(key));
    return steps.reverse().join('');
  }

  /** The path of a child. The state is the child of the holder, and so has an empty one. */
  pathTo(key: unknown): string {
    return new Place(undefined, this, key).path;
  }
}
