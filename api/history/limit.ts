/** The maximum length of `status.history`. The oldest transitions are dropped first. */
export const maxHistory = 32;

/** The maximum length of the reason of a transition. */
export const maxReasonLength = 63;
