/** An error that the user can act on; the app shows its message as it is. */
export class Trouble extends Error {}
