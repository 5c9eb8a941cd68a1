// The former location of `sdk/typescript/artifacts/artifacts.ts`, kept so that existing imports still work.
export * from "#sdk/artifacts/artifacts.ts";
