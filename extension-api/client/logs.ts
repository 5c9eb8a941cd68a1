// The former place of `sdk/typescript/logs/logs.ts`; programs that import it from here go on.
export * from "#sdk/logs/logs.ts";
