/** Moves the leadership for a script or a test that needs a certain leader, however busy the machine is. */

/** Each attempt lasts a second. */
const MAX_ATTEMPTS = 30;

/**
 * Runs `leader move` until the successor has taken over. The leader gives up after a second whatever the
 * command's timeout is, and a successor that is catching up or has a slow disk needs longer.
 */
export async function untilHandedOver(move) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await move();
    } catch (error) {
      if (attempt === MAX_ATTEMPTS || !error.message.includes('OMNIKV_NOT_HANDED_OVER'))
        throw error;
    }
  }
}
