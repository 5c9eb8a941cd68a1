/** The limits of a Batch. */

export const maxItems = 1_000_000;
export const maxInlineItemsBytes = 256 * 1024;
/** Linux limits one argument to 128 KiB. */
export const maxItemBytes = 100 * 1024;
export const maxParallelism = 500;
/** Agents hold the results of a chunk in memory. Twice this size makes the fastest handlers only about 10% faster. */
export const maxChunkItems = 32_768;
/** The limit for each of an item's standard output, standard error and return value. */
export const maxItemOutputBytes = 256 * 1024;
