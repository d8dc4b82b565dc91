name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  lint:
    uses: ./.github/workflows/step.yml
    with:
      step: lint

  tests:
    needs: lint
    strategy:
      fail-fast: false
      matrix:
        step: [quick, heavy, heaviest, examples, site, slither, foundry, proofs, story, full-story, rescue]
    uses: ./.github/workflows/step.yml
    with:
      step: ${{ matrix.step }}

  # This job has never run: nobody has tried the project on a Mac yet. Remove `continue-on-error` once it has passed.
  macos:
    needs: lint
    continue-on-error: true
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version-file: .nvmrc
          cache: npm
      - run: npm test
      - run: npm start -- --once
      - if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: logs-macos
          path: cache/test/
          if-no-files-found: ignore
