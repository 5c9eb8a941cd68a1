/**
 * Limits on expressions. They keep each admission request and each evaluation cheap for any input, and are far above
 * what real workflows use.
 */
export const limits = {
  /** Characters in one expression. Matches the longest field that is a single expression. */
  expressionLength: 8192,
  /** Tokens in one expression. The parser is recursive, so this also limits its stack. */
  expressionTokens: 1000,
  /** Expressions in one field. Each expression in a script becomes an environment variable. */
  expressionsInField: 256,
  /** Expressions in one workflow. */
  expressionsInWorkflow: 8192,
  /** Characters in any value during evaluation. Outputs are limited to 8 KiB each and 64 KiB in total. */
  valueLength: 1_048_576,
  /** Bytes in the value of a Run's environment variable. Linux allows 128 KiB, including the name. */
  variableBytes: 122_880,
  /** Characters in all values of one script, so that the Run stays well below the object size limit. */
  variablesLength: 262_144,
} as const;
