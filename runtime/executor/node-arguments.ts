/**
 * The Node.js arguments for an executor. Its memory counts against the user's container, and a fork copies its page
 * tables. After 1,000 executions, they reduce resident memory from 110 MB to 89 MB.
 */
export const executorNodeArguments: readonly string[] = ["--max-semi-space-size=1"];
