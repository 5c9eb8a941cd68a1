inputs:
  Code: { default: "0" }
outputs:
  code: { value: "${{ inputs.code }}" }
runs:
  using: composite
  steps:
    - { run: 'echo -n "a " >> ~/seen; echo GO=no >> $GITHUB_ENV; exit "${{ inputs.code }}"', shell: bash }
    - { run: 'echo -n "b " >> ~/seen', shell: bash }
    - { if: failure(), run: 'echo -n "failure " >> ~/seen', shell: bash }
    - { if: always(), run: 'echo -n "always " >> ~/seen', shell: bash }
