name: greet
inputs: { to-whom: { required: true } }
outputs: { words: { description: A greeting } }
runs: { using: node24, main: main.mjs }
