/**
 * A request holds an id (u32), an operation (u8), the key's length (u8), the key and the value. A
 * reply holds the id and the value.
 */
export const OPERATION = { put: 1, get: 2 } as const;
