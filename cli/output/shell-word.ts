/** Quotes a word for a command that the user can paste into a shell. */
export const shellWord = (text: string): string =>
  /^[\w./@%+=:,-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;

/** Returns the command that selects a kubeconfig. */
export const exportLine = (kubeconfig: string): string => `export KUBECONFIG=${shellWord(kubeconfig)}`;
