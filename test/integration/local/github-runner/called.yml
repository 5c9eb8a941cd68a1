on: workflow_call
jobs:
  j:
    runs-on: ubuntu-latest
    steps:
      - run: echo "called= ${{ github.event_name }} ${{ vars.WHERE }}"
