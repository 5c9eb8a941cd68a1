/**
 * How often a pass repeats while its cache is stale, in milliseconds.
 *
 * Before an irreversible action, a pass reads objects that are missing from its cache directly from the API server. If
 * such an object is deleted before a delayed watch has delivered it, the informer never emits an event for it, so the
 * pass has to poll.
 */
export const recheckIntervalMs = 5000;
