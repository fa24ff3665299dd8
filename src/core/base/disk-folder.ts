/**
 * The folders that a node's own disk may hold beside its data: that of fsck, the data of an earlier node that
 * was moved aside, and the folder of a successor.
 */
export const DISK_FOLDER = /^(?:lost\+found|old-\d{8}T\d{6}(?:-\d+)?|node\d+-[0-9a-f]{8})$/;
