/**
 * Field codecs, which declare the byte layout of a value once for both writing and reading.
 *
 * They suit messages that are sent a few times per event loop turn. Codecs on the hot path of
 * requests and responses are written by hand, because a loop over fields is slower than direct
 * calls.
 */

import { MAX_PID } from '../limits.ts';
import type { ByteReader } from './byte-reader.ts';
import type { ByteWriter } from './byte-writer.ts';
import { notKnown } from './decode-failure.ts';

export interface Field<T> {
  write(writer: ByteWriter, value: T): void;
  /** Throws `DecodeFailure` if the input is malformed. */
  read(reader: ByteReader): T;
}

/**
 * A codec for each property of `T`. Properties are encoded in the order in which they are listed.
 */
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

/** Writes the body of a message that has no fields after the code that identifies its kind. */
export function noFields(): void {
  // There is nothing to write.
}

/** An integer of at most `max`, which only reading checks. `what` names the field in errors. */
export function uintUpTo(max: number, what: string): Field<number> {
  return {
    write: (writer, value) => writer.uint(value),
    read: (reader) => reader.uintUpTo(max, what),
  };
}

/**
 * A string of at most `maxBytes` of UTF-8, which only reading checks. `what` names the field in
 * error messages.
 */
export function text(maxBytes: number, what: string): Field<string> {
  return {
    write: (writer, value) => writer.text(value),
    read: (reader) => reader.text(maxBytes, what),
  };
}

export function bytesUpTo(maxBytes: number, what: string): Field<Uint8Array> {
  return {
    write: (writer, value) => writer.bytes(value),
    read: (reader) => reader.bytes(maxBytes, what),
  };
}

/** An enumeration, encoded as one byte. `numbers` maps each name to its byte. */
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
      if (name === undefined) throw notKnown(`${what} ${number}`);
      return name;
    },
  };
}

/** A presence flag, followed by the field if it is present. */
export function optional<T>(field: Field<T>): Field<T | undefined> {
  return {
    write: (writer, value) => {
      writer.bool(value !== undefined);
      if (value !== undefined) field.write(writer, value);
    },
    read: (reader) => (reader.bool() ? field.read(reader) : undefined),
  };
}

/** The number of elements, followed by the elements. */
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
