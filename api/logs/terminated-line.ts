/**
 * The step runner ends the unfinished line of a terminated program with this string, and then prints its own messages.
 * The agent masks a secret that is cut off there, as it does at the end of the output.
 */
export const terminatedLineEnd = " [terminated]\n";
