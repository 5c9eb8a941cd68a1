# Computes the statechart diff of a pull request.
#
# This workflow runs the code of the pull request, so it has no secrets and cannot write to the repository.
# Do not change the trigger to pull_request_target, which would give that code the repository's credentials.
name: Statechart diff

on: pull_request

permissions:
  contents: read

concurrency:
  group: statecharts-diff-${{ github.event.pull_request.number }}
  cancel-in-progress: true

jobs:
  diff:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      # This checks out a merge commit. Its first parent is the base branch.
      - uses: actions/checkout@v7
        with:
          fetch-depth: 2
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: npm ci --ignore-scripts
      - name: Compare the statecharts
        run: |
          node scripts/statecharts-diff.ts "$(git rev-parse HEAD^1)" > statecharts.md
          # A job summary is limited to 1 MiB.
          head -c 1000000 statecharts.md >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        with:
          name: statecharts
          path: statecharts.md
          retention-days: 7
