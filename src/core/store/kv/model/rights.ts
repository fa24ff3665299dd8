/** The terms in which requests and operations declare what a client needs to send them. */

/** Each role includes the rights of those before it. */
export const ROLES = ['reader', 'writer', 'admin'] as const;

export type Role = (typeof ROLES)[number];

/** The data that a request reads or changes. A credential's prefixes must cover all of it. */
export interface Reach {
  /** Keys and lock names, or prefixes of them. The empty string stands for the whole store. */
  readonly names: readonly string[];
  /** Tickets (places in the queue of a lock). Each counts as the name of its lock. */
  readonly tickets?: readonly number[];
}

export const NO_DATA: Reach = { names: [] };
export const ALL_DATA: Reach = { names: [''] };

export function includesRole(held: Role, needed: Role): boolean {
  return ROLES.indexOf(held) >= ROLES.indexOf(needed);
}
