on:
  workflow_dispatch:
    inputs:
      flag: { type: boolean, default: true }
env: { cache-name: dashed, ONE: file, OUT: "${{ github.workspace }}/out" }
jobs:
  files:
    continue-on-error: ${{ matrix.experimental }}
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: |
          echo tree= $(git branch --show-current) $(grep -r . tree | sort)
          echo "origin= ${{ github.server_url }} ${{ github.event.repository.default_branch }}"
          echo "event= ${{ github.event.inputs.flag == 'true' }} ${{ inputs.flag == true }}"
          echo "odd= ${{ env.cache-name }} [${{ matrix.none }}${{ steps.none.outputs.x }}]"
          mkdir -p out/deep/z ~/kept; echo a > out/deep/a.txt; echo b > out/deep/z/b; echo c > ~/kept/c; touch out/deep/z/.hidden
          ln -s deep/z out/link
      - shell: bash
        run: |
          echo "hash= ${{ hashFiles('./out/deep/*', '!out/deep/z/') }}"
          echo "hashes= ${{ hashFiles('none') == '' }} ${{ hashFiles('out/deep') == hashFiles('out/deep/**') }}"
      - run: echo "computed-hash= ${{ hashFiles(format('{0}/deep', env.OUT)) == hashFiles('out/deep') }}"
      - { id: old, run: 'echo "::set-output name=a::50%25"' }
      - run: printf 'LINES_OF<<X\na\nEND OF VALUE\nb<<END OF VALUE\nX\n' >> $GITHUB_ENV
      - run: echo "whole= ${{ contains(env.LINES_OF, 'b') }}"
      - { id: older, uses: ./old }
      - { id: home, run: 'echo "dir=~/kept" >> $GITHUB_OUTPUT' }
      - run: echo tilde= $(ls ${{ steps.home.outputs.dir }}) "${{ steps.home.outputs.dir }}"
      - run: echo "printed= ${{ steps.old.outputs.a }} ${{ steps.older.outputs.a }}"
      - if: startsWith(env.OUT, '/')
        shell: python
        run: import os; print("placed=", os.path.isdir(os.environ["OUT"]))
      - shell: bash -lu {0}
        run: false; false | true; echo "shell= $? ${-//[^eu]/}"
      - uses: actions/checkout@v4
        continue-on-error: true
        with: { path: other, ref: "--upload-pack=touch ~/ran;" }
      - run: echo option= $(ls ~)
      - uses: actions/upload-artifact@v4
        with: { name: wild, path: "out/**/*.txt" }
      - uses: actions/upload-artifact@v4
        with: { name: two words, path: "out/\n!out/deep/a.txt" }
      - uses: actions/upload-artifact@v4
        with: { name: "${{ env.ONE }}", path: out/deep/z/b }
      - id: miss
        uses: actions/cache/restore@v4
        with: { key: a/b, path: &kept "${{ github.workspace }}/out/deep/*\n!out/deep/z\n~/kept" }
      - uses: actions/cache/save@v4
        with: { key: "${{ steps.miss.outputs.cache-primary-key }}", path: *kept }
  later:
    needs: files
    strategy:
      matrix:
        config: [{ os: ubuntu-latest }, { os: windows-latest }]
    runs-on: ${{ matrix.config.os }}
    steps:
      - { id: near, uses: actions/cache/restore@v4, with: { key: a_b, restore-keys: a, path: *kept } }
      - { id: other, uses: actions/cache/restore@v4, with: { key: a/b, path: elsewhere } }
      - run: echo "cache= ${{ steps.near.outputs.cache-hit }} ${{ steps.near.outputs.cache-matched-key }} [${{ steps.other.outputs.cache-hit }}]" $(find . -type f) $(ls ~/kept)
      - { uses: actions/download-artifact@v4, with: { path: ~/all } }
      - run: cd ~/all; echo artifacts= $(find file two* wild -type f | sort)
  composite:
    runs-on: ubuntu-latest
    continue-on-error: true
    steps:
      - uses: actions/checkout@v4
      - { id: good, uses: ./, timeout-minutes: 5, if: env.GO != 'no' }
      - run: echo once= $(cat ~/seen) "${{ steps.good.outputs.code }}"; rm ~/seen
      - { id: bad, uses: ./, with: { CODE: 3 }, continue-on-error: true }
      - run: echo failed= $(cat ~/seen) "${{ steps.bad.outcome }}"; rm ~/seen; exit 1
      - uses: ./
      - { uses: ./, if: always(), name: a name that leaves no room for the names of the steps of its action }
      - { if: always(), run: echo after= $(cat ~/seen) }
  limited:
    runs-on: ubuntu-latest
    steps:
      - run: |
          echo 'runs: {using: composite, steps: [{run: "true", shell: sh}, {run: tail -f /dev/null, shell: sh}]}' > action.yml
      - { id: slow, uses: ./, timeout-minutes: 0.02, continue-on-error: true }
      - run: echo limited= ${{ steps.slow.outcome }}
  computed:
    runs-on: ubuntu-latest
    strategy:
      matrix: { n: "${{ fromJSON('[1, 2]') }}" }
    steps:
      - run: echo ${{ matrix.n }} > n
      - { uses: actions/upload-artifact@v4, with: { name: "n-${{ matrix.n }}", path: n } }
  second:
    needs: [files, computed]
    runs-on: ubuntu-latest
    steps:
      - { uses: actions/download-artifact@v4, with: { name: n-2 } }
      - run: echo second= $(cat n)
  contexts:
    runs-on: ${{ matrix.os }}-latest
    strategy:
      matrix: { os: [ubuntu, windows] }
    steps:
      - env: { ALL: "${{ toJSON(github) }}", RUNNER: "${{ toJSON(runner) }}" }
        shell: python
        run: |
          import json, os
          print("whole-contexts=", json.loads(os.environ["ALL"])["event"]["repository"]["default_branch"], json.loads(os.environ["RUNNER"])["os"])
      - run: printf '[project]\nversion = "2.0"\nrequires-python = ">=3"\n' > pyproject.toml; echo V=7 >> $GITHUB_ENV
      - { id: py, uses: actions/setup-python@v5, with: { python-version-file: pyproject.toml } }
      - run: test -x "${{ steps.py.outputs.python-path }}" -a -d "${{ env.pythonLocation }}/bin" && echo python= found
      - { uses: actions/upload-artifact@v4, with: { name: "late-${{ env.V }}-${{ matrix.os }}", path: pyproject.toml } }
      - { if: failure(), uses: actions/upload-artifact@v4, with: { name: late-never, path: pyproject.toml } }
  chosen:
    needs: [contexts, computed]
    runs-on: ${{ matrix.os }}
    strategy:
      matrix: { os: '${{ fromJSON(''["windows-latest", "ubuntu-latest"]'') }}' }
    steps:
      - { uses: actions/download-artifact@v4, with: { pattern: "{late-*,n-1}" } }
      - run: echo chosen= ${{ matrix.os }} *
  call:
    uses: ./called.yml
