/**
 * The results of a batch that are too large for its session to store (G23).
 *
 * They are written with the batch's own effects, as a list of pieces in a hidden database, so they
 * survive a change of leader and a snapshot like any other key. The session stores only the list's
 * name. The sender fetches the pieces and deletes the list, which expires if the sender has died.
 */

/** A piece fits one part of the answer to a read. */
export const REPLY_PIECE_BYTES = 240 * 1_024;
