export const IS_LINUX: boolean;
export function processesOf(path: string): { osPid: number; command: string }[];
