on: push
concurrency: ci
jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/cache@v4
        with: { path: deps, key: "deps-${{ hashFiles('greet/*.yml') }}" }
      - run: |
          tail -f /dev/null &
          echo "SERVER=$!" >> "$GITHUB_ENV"
          echo "::add-mask::sesame"
      - { id: greet, uses: ./greet, with: { to-whom: Pods } }
      - run: |
          kill -0 "$SERVER"
          echo "the key is sesame"
          echo "${{ steps.greet.outputs.words }}" > words
          echo kept > deps
      - uses: actions/upload-artifact@v4
        with: { name: words, path: words }
  check:
    needs: build
    runs-on: ubuntu-latest
    steps:
      - uses: actions/cache/restore@v4
        with: { path: deps, key: other, restore-keys: deps- }
      - uses: actions/download-artifact@v4
        with: { name: words }
      - run: echo "got $(cat words) and $(cat deps)"
