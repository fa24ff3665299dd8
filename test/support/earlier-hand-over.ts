const MAX_ATTEMPTS = 30;

/** Runs `leader move` of 0.10.0, which gives up after a second whatever its timeout is, until it succeeds. */
export async function untilHandedOver(move: () => Promise<unknown>): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await move();
      return;
    } catch (error) {
      if (attempt === MAX_ATTEMPTS || !String(error).includes('OMNIKV_NOT_HANDED_OVER'))
        throw error;
    }
  }
}
