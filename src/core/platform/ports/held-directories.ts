/**
 * The port to the guards of data directories: which process holds which directory (D29, D36). The
 * answer is right even if the files are gone by which a node is usually found.
 */

export interface HeldDirectories {
  /** Nobody holds any. */
  readonly isEmpty: boolean;
  /** `dev:inode` of those that the process holds; none if it is gone or we cannot know. */
  heldBy(osPid: number): readonly string[];
  /** By any process, even in another container. */
  isHeld(directoryIdentity: string): boolean;
}
