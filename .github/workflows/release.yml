name: Release

# A tag such as 0.6.0 builds the packages and the image, and attaches them to the release of that name once all checks have passed.
# A release that does not exist yet is made as a draft, for a maintainer to publish.
on:
  push:
    tags: ["[0-9]+.[0-9]+.[0-9]+*"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  scan:
    uses: ./.github/workflows/scan.yml

  packages:
    runs-on: ubuntu-24.04
    container: node:26-bookworm
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Trust the checkout, which belongs to another user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Check that the tag is the version
        run: test "$GITHUB_REF_NAME" = "$(node -p 'require("./packages/cluster-api/package.json").version')"
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
          cache: false
      - run: apt-get update
      - run: npm run release
      - name: Check that the programs in Go were built
        run: ls dist/release/metad-agent_*.deb dist/release/metad-gateway_*.deb dist/release/terraform-provider-*
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: dist/release

  official-node:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: packages
          path: dist/release
      - run: bash .ci/compare-node dist/release/metad-*.tar.xz

  image:
    needs: packages
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    env:
      ARCH: ${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: packages
          path: dist/release
      - name: Build the image, and try it
        shell: bash
        run: |
          docker build --tag "metad:$GITHUB_REF_NAME" --file release/container/Containerfile dist/release
          docker run --rm "metad:$GITHUB_REF_NAME" --version | grep -F "$GITHUB_REF_NAME"
          docker save "metad:$GITHUB_REF_NAME" | gzip > "metad-image-$GITHUB_REF_NAME-$ARCH.tar.gz"
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.arch }}
          path: metad-image-*.tar.gz

  # Only this job may write, and it runs no code of the repository or of its dependencies.
  attach:
    needs: [ci, scan, packages, official-node, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      id-token: write
      attestations: write
      artifact-metadata: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          sparse-checkout: CHANGELOG.md
          sparse-checkout-cone-mode: false
      - uses: actions/download-artifact@v8
        with:
          path: files
          merge-multiple: true
      - name: Complete and verify the checksums
        working-directory: files
        run: sha256sum metad-image-*.tar.gz >> SHA256SUMS && sha256sum --check --quiet SHA256SUMS
      - uses: actions/attest@v4
        with:
          subject-path: files/*
      - name: Attach the files
        shell: bash
        run: |
          awk -v heading="## $GITHUB_REF_NAME" '/^## / { inside = $0 == heading; next } inside' CHANGELOG.md > notes.md
          gh release view "$GITHUB_REF_NAME" > /dev/null ||
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "metad $GITHUB_REF_NAME" --notes-file notes.md
          gh release upload "$GITHUB_REF_NAME" files/* --clobber
