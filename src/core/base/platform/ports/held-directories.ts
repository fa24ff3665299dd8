/**
 * Tells which processes hold which data directories, based on the sockets that lock those
 * directories (D29, D36). The answer is correct even if the files that normally identify a node's
 * process are gone.
 */

export interface HeldDirectories {
  /** True if no process holds any directory. */
  readonly isEmpty: boolean;
  /** Returns the `dev:inode` of each directory that the process holds; none if that is unknown. */
  heldBy(osPid: number): readonly string[];
  /** Whether any process holds the directory, even one in another container. */
  isHeld(directoryIdentity: string): boolean;
}
