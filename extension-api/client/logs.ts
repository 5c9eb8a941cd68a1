// The former location of `sdk/typescript/logs/logs.ts`, kept so that existing imports still work.
export * from "#sdk/logs/logs.ts";
