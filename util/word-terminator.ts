/**
 * Terminates each word in the variable for `words()`. It is in a separate module, because the agent does not load the
 * compiler.
 */
export const wordTerminator = "\u001f";
