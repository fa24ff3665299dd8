import { spawnSync } from 'node:child_process';

/** For each command, its exit status and the path and type of every field of its JSON. */
export const answers = {};

export function omnikv(command, input) {
  const words = [process.env.OMNIKV_BIN, ...command.split(' '), '--json'];
  const { status, stdout } = spawnSync(process.execPath, words, { input, encoding: 'utf8' });
  const lines = stdout.trim().split('\n').map((line) => JSON.parse(line));
  return { status, lines, json: lines.at(-1) };
}

export function must(command, input) {
  const { status, json } = omnikv(command, input);
  if (status !== 0) throw new Error(`${command}: ${JSON.stringify(json)}`);
  return json;
}

export function record(command, input) {
  const { status, lines, json } = omnikv(command, input);
  const code = json.error === undefined ? [] : [json.error.code];
  const facts = new Set([`exit ${status}`, ...code, ...fieldsOf(json, '')]);
  answers[`${Object.keys(answers).length + 1}. ${command.replace(/(?<=127\.0\.0\.1:)\d+/, 'PORT')}`] = [...facts];
  return lines;
}

/** These depend on timing, or on which node leads. */
const VARYING = /^(lately|loopDelay|restraints|lastReply|links|heard|findings|symptoms|notes|warnings|commandsPerSecond|oldestAgeMs)$/;

function fieldsOf(value, path) {
  if (value === null) return [];
  if (Array.isArray(value)) return value.flatMap((item) => fieldsOf(item, `${path}[]`));
  if (typeof value !== 'object') return [`${path}: ${typeof value}`];
  return Object.entries(value).flatMap(([key, field]) => {
    const inner = `${path}.${/^\d+$/.test(key) ? '*' : key}`;
    return [inner, ...(VARYING.test(key) ? [] : fieldsOf(field, inner))];
  });
}
