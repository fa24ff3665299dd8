export function untilHandedOver<Result>(move: () => Promise<Result>): Promise<Result>;
