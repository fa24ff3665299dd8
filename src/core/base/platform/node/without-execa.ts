/**
 * omnikv starts processes with execa. The exceptions import this file, for these reasons:
 *
 * - execa fails in a jsdom test environment, whose AbortSignal is not Node's. A test cluster must
 *   start its nodes, its reaper and the certificate issuer there.
 * - `omnikv lock` and its helper shells must pass on exactly the signals that they receive. execa
 *   adds exit handlers and a delayed SIGKILL, and would have to load while the lock is held.
 * - A node starts its gateway, `systemd-notify` and `ps`, and would keep execa in its memory.
 * - A profile's `credential_process` must run as it does with the `exec` of AWS's client.
 */

export { execFile, spawn, spawnSync } from 'node:child_process';
export type { ChildProcess, ChildProcessByStdio } from 'node:child_process';
