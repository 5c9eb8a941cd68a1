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

/** The contents of input files are concatenated, and uploaded in pieces of this size. */
export const inputPieceBytes = 16 * 1024 * 1024;
/** Allows 10 GiB of input files, as in a directory artifact. */
export const maxInputPieces = 640;
/** Each item with files has a directory, which exists until its chunk ends. */
export const maxChunkDirectories = 1024;
/** The limit for the files and directories in the working directory of one item. */
export const maxItemEntries = 10_000;
/** The limit for the paths of the files that one item keeps, because its result lists them. */
export const maxItemPathBytes = 2 * 1024 * 1024;
/**
 * The files of failed items are kept for their reports and dumps. With these limits, 1,000 items that crash among
 * their temporary files take less than half of the included store.
 */
export const maxFailedFileBytes = { item: 4 * 1024 * 1024, chunk: 32 * 1024 * 1024 } as const;
/** An agent holds the paths of a directory artifact in memory while it lists or combines them. */
export const maxArtifactPathBytes = 16 * 1024 * 1024;
/** An agent holds a list from an artifact in memory. */
export const maxArtifactListBytes = 16 * 1024 * 1024;
/** The most bytes of the items' files that one response of the Results API contains. */
export const filesPageBytes = 2 * 1024 * 1024;
