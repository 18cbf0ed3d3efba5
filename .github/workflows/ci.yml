name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # a release waits for these tests
  schedule:
    - cron: "17 2 * * *" # the long tests
    - cron: "47 3 * * 0" # the system tests
  workflow_dispatch:
    inputs:
      suite:
        description: The tests to run
        type: choice
        options: [all, long, system]

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}-${{ github.event.schedule || inputs.suite }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  SUITE: ${{ inputs.suite || (github.event.schedule == '47 3 * * 0' && 'system') || (github.event.schedule && 'long') || 'all' }}

jobs:
  parts:
    runs-on: ubuntu-24.04
    container: node:26-bookworm
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: echo "names=$(node test/runner/run.ts "$SUITE" --list)" >>"$GITHUB_OUTPUT"

  test:
    needs: parts
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    # A part takes at most 20 minutes. The rest is for installing. `helm` takes 35, and so can the boots of `reboots`.
    timeout-minutes: ${{ (matrix.part == 'helm' || startsWith(matrix.part, 'reboots')) && 60 || 35 }}
    container:
      image: node:26-bookworm
      # The tests mount small disks, trace system calls, and keep their data in /dev/shm.
      options: --init --privileged --shm-size 8g
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade tests build the previous release from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Trust the checkout, which belongs to another user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Install micromamba, with which .ci/run gets the programs that Debian lacks
        if: env.SUITE == 'system'
        uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Run the part
        env:
          PART: ${{ matrix.part }}
        shell: bash
        run: |
          if [ "$SUITE" = all ]; then bash .ci/run "$PART"; else bash .ci/run "--$SUITE" "$PART"; fi
      - name: Keep the histories that Porcupine has rejected
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: porcupine-${{ matrix.part }}
          path: dist/porcupine
          if-no-files-found: ignore
