export type Call = (sequence: number) => Promise<unknown>;

/** Repeats each of the calls in a loop of its own, and returns how many finished per second. */
export async function closedLoopRate(calls: readonly Call[], durationMs: number): Promise<number> {
  let count = 0;
  const startMs = performance.now();
  const loop = async (call: Call): Promise<void> => {
    while (performance.now() < startMs + durationMs) await call(count++);
  };
  await Promise.all(calls.map(loop));
  return (count * 1_000) / (performance.now() - startMs);
}
