/** The options that make Node.js load code or open its debugger, each with the beginning of its argument. */
const codeOption =
  /(?:--(?:require|import|(?:experimental[-_])?loader|test[-_]reporter|openssl[-_]config)[= ]|(?<![\w-])-r )\S{1,64}|--inspect\S{0,64}/g;

/** Node.js removes quotes and escapes from `NODE_OPTIONS`, even within the name of an option. */
export const plainOptions = (text: string): string => text.replace(/["\\]/g, "").replace(/\s+/g, " ");

/** Returns the parts of a string that would run code if they were in `NODE_OPTIONS`. */
export const codeOptionsIn = (text: string): string[] => plainOptions(text).match(codeOption) ?? [];

/** The maximum length of a Run's list of denied options. */
export const maxDeniedOptions = 64;
