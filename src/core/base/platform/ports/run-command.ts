/** Recognises `omnikv run`, whose process is a node although its command line may name no node. */

const RUN_COMMAND = /^\S*node\S* (?:.*[ /])?(?:omnikv|run\.js)(?: --\S+(?: \S+)?)* run(?: |$)/;

/** `commandLine` is the program and its arguments, joined with spaces. */
export function isRunCommand(commandLine: string): boolean {
  return RUN_COMMAND.test(commandLine);
}
