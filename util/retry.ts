/**
 * Calls `work` up to `tries` times without a pause. Use it for work that has lost a race, such as a write with a
 * conflict.
 */
export async function retryAtOnce<T>(
  tries: number,
  isRetryable: (error: unknown) => boolean,
  work: () => Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      if (!isRetryable(error) || attempt === tries) throw error;
    }
  }
}
