/** The limits of a Batch. */

export const maxItems = 1_000_000;
export const maxInlineItemsBytes = 256 * 1024;
/** Linux limits one argument to 128 KiB. */
export const maxItemBytes = 100 * 1024;
export const maxParallelism = 500;
export const maxChunkItems = 65_536;
/** The limit for each of an item's standard output, standard error and return value. */
export const maxItemOutputBytes = 256 * 1024;
