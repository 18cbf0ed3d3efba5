name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      long:
        description: Run the long tests
        type: boolean

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (github.event_name == 'schedule' || inputs.long) && 180 || 45 }}
    container:
      image: node:24-bookworm
      # The tests mount small disks, trace system calls, and keep their data in /dev/shm.
      options: --init --privileged --shm-size 8g
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Trust the checkout, which belongs to another user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Every kind of test
        if: github.event_name != 'schedule' && !inputs.long
        run: bash .ci/run
      - name: The long tests
        if: github.event_name == 'schedule' || inputs.long
        run: bash .ci/run --long
