/**
 * The oldest release whose programs keep working, and whose processes may run beside this one. Code
 * that serves only an earlier release can be deleted, unless it reads stored data: the data of every
 * release keeps opening.
 */
export const OLDEST_SUPPORTED_RELEASE = '0.11.0';
