name: Scan

# Looks for known vulnerabilities in the dependencies.
on:
  pull_request:
    paths: [pnpm-lock.yaml, integrations/go.mod, .github/workflows/scan.yml]
  workflow_call: # a release waits for this scan
  schedule:
    - cron: "37 4 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  npm:
    runs-on: ubuntu-24.04
    container: node:26-bookworm
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: npx --yes pnpm@12.32.0 audit --audit-level moderate

  go:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      # The scan includes Go's standard library, so it uses the same Go as the release.
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
          cache: false
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
        working-directory: integrations
