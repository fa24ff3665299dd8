/**
 * The fields of a value in the order of their bytes: said once, for the writer and the reader.
 *
 * For what goes over a socket a few times in a turn. Requests and their answers are written out by
 * hand, as a loop over fields takes longer than the same calls in a row.
 */

import { MAX_PID } from '../limits.js';
import type { ByteReader } from './byte-reader.js';
import type { ByteWriter } from './byte-writer.js';
import { DecodeFailure } from './decode-failure.js';

export interface Field<T> {
  write(writer: ByteWriter, value: T): void;
  /** Throws `DecodeFailure`. */
  read(reader: ByteReader): T;
}

/** In the order in which they are written. */
export type Fields<T> = { readonly [K in keyof T]-?: Field<T[K]> };

export const u8: Field<number> = {
  write: (writer, value) => writer.u8(value),
  read: (reader) => reader.u8(),
};

export const uint: Field<number> = {
  write: (writer, value) => writer.uint(value),
  read: (reader) => reader.uint(),
};

export const bool: Field<boolean> = {
  write: (writer, value) => writer.bool(value),
  read: (reader) => reader.bool(),
};

export const pid = uintUpTo(MAX_PID, 'pid');

/** Writes a message that consists of its code alone. */
export function noFields(): void {
  // There is nothing to write.
}

/** `what` names it in the error. */
export function uintUpTo(max: number, what: string): Field<number> {
  return {
    write: (writer, value) => writer.uint(value),
    read: (reader) => reader.uintUpTo(max, what),
  };
}

/** One of a few names, each with a number of its own. */
export function oneOf<Name extends string>(
  numbers: Readonly<Record<Name, number>>,
  what: string,
): Field<Name> {
  const names: (Name | undefined)[] = [];
  for (const name of Object.keys(numbers) as Name[]) names[numbers[name]] = name;
  return {
    write: (writer, name) => writer.u8(numbers[name]),
    read: (reader) => {
      const number = reader.u8();
      const name = names[number];
      if (name === undefined) throw new DecodeFailure(`${what} ${number} is not known`);
      return name;
    },
  };
}

/** Whether it is there, then the field itself. */
export function optional<T>(field: Field<T>): Field<T | undefined> {
  return {
    write: (writer, value) => {
      writer.bool(value !== undefined);
      if (value !== undefined) field.write(writer, value);
    },
    read: (reader) => (reader.bool() ? field.read(reader) : undefined),
  };
}

/** The number of elements, then the elements. */
export function list<T>(field: Field<T>, maxLength: number): Field<readonly T[]> {
  return {
    write: (writer, items) => {
      writer.uint(items.length);
      for (const item of items) field.write(writer, item);
    },
    read: (reader) => {
      const items: T[] = [];
      for (let left = reader.uintUpTo(maxLength, 'list length'); left > 0; left--) {
        items.push(field.read(reader));
      }
      return items;
    },
  };
}

export function record<T extends object>(fields: Fields<T>): Field<T> {
  const inOrder = Object.entries(fields) as [keyof T, Field<T[keyof T]>][];
  return {
    write: (writer, value) => {
      for (const [name, field] of inOrder) field.write(writer, value[name]);
    },
    read: (reader) => {
      const value: Partial<T> = {};
      for (const [name, field] of inOrder) value[name] = field.read(reader);
      return value as T;
    },
  };
}
