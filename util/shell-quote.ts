/** Quotes a string as one literal word for a POSIX shell. No shell word can contain a NUL character. */
export const shellQuote = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** zsh replaces a word that starts with `=` with the path of a program. */
const plainArgument = /^(?!=)[\w./@%+=:,-]+$/;

/**
 * Quotes an argument only if it needs quotes, for a command that people read. Use {@link shellQuote} for the name of the
 * command, where `a=b` is an assignment and `if` is a keyword.
 */
export const shellArgument = (text: string): string => (plainArgument.test(text) ? text : shellQuote(text));
