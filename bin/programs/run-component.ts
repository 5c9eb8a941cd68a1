/** Starts a component, and exits if that fails. */
export async function runComponent(
  start: (args: readonly string[]) => Promise<void>,
  args: readonly string[],
): Promise<void> {
  try {
    await start(args);
  } catch (error) {
    // A usage error needs only its message. Any other error is a bug, and its stack helps to find it.
    console.error(error instanceof Error && error.name === "UsageError" ? error.message : error);
    process.exit(1);
  }
}
