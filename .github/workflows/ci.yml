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
        step: [quick, heavy, examples, site, slither, proofs, story, full-story]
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
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
          cache: npm
      - run: npm test
      - run: npm start -- --once
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-macos
          path: cache/test/
          if-no-files-found: ignore
