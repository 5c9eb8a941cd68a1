// The former place of `sdk/typescript/artifacts/artifacts.ts`; programs that import it from here go on.
export * from "#sdk/artifacts/artifacts.ts";
