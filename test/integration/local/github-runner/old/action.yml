runs: { using: node12, main: main.mjs }
