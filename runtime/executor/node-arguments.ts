/**
 * Arguments for the node that runs an executor. It counts against the memory of the user's container, and a fork copies its page
 * tables; measured after 1,000 executions: 89 MB resident in place of 110.
 */
export const executorNodeArguments: readonly string[] = ["--max-semi-space-size=1"];
