name: greet
inputs: { whom: { required: true } }
outputs: { words: { description: A greeting } }
runs: { using: node24, main: main.mjs }
