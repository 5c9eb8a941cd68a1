export const emitWarning = (text: string): void => process.emitWarning(text, "KruntimesWarning");
