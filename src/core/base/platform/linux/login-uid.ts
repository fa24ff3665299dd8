/** Holds the uid with which the session began. The kernel keeps it through sudo and su. */
export const LOGIN_UID_FILE = '/proc/self/loginuid';
