/** The maximum length of `status.history`. The oldest transitions are dropped first. */
export const maxHistory = 32;
