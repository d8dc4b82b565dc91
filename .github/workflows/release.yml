# Publishes a release from a tag. This workflow has never run: see "Releases" in docs/developers.md.
# The job that builds the archives installs no development package, has no right to publish, and uses no cache.
# Artifacts are downloaded by id, because any job of the run can replace an artifact with another of the same name.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tests:
    strategy:
      matrix:
        step: [quick, heavy]
    uses: ./.github/workflows/step.yml
    with:
      step: ${{ matrix.step }}

  prepare:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    outputs:
      page: ${{ steps.page.outputs.artifact-id }}
      package: ${{ steps.package.outputs.artifact-id }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
      - run: .ci/release check-tag "$GITHUB_REF_NAME"
      - run: npm run tool -- check-node
      - run: .ci/release page
      - run: .ci/release package
      - id: page
        uses: actions/upload-artifact@v4
        with:
          name: page
          path: cache/page/
      - id: package
        uses: actions/upload-artifact@v4
        with:
          name: package
          path: cache/package/

  build:
    needs: prepare
    runs-on: ubuntu-latest
    timeout-minutes: 30
    outputs:
      archives: ${{ steps.archives.outputs.artifact-id }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
      - uses: actions/download-artifact@v4
        with:
          artifact-ids: ${{ needs.prepare.outputs.page }}
          path: cache/page
      - run: .ci/release build
      - id: archives
        uses: actions/upload-artifact@v4
        with:
          name: archives
          path: cache/publish/

  try:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: linux-x64, runner: ubuntu-latest }
          - { platform: linux-arm64, runner: ubuntu-24.04-arm }
          - { platform: darwin-arm64, runner: macos-latest }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
      - uses: actions/download-artifact@v4
        with:
          artifact-ids: ${{ needs.build.outputs.archives }}
          path: cache/publish
      - run: .ci/release try ${{ matrix.platform }}

  archives:
    needs: [tests, prepare, build, try]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          artifact-ids: ${{ needs.build.outputs.archives }}
          path: cache/publish
      - uses: actions/download-artifact@v4
        with:
          artifact-ids: ${{ needs.prepare.outputs.package }}
          path: cache/package
      - uses: actions/attest-build-provenance@v2
        with:
          subject-path: cache/publish/open-pools-*.tar.gz
      - run: .ci/release publish-archives
        env:
          GH_TOKEN: ${{ github.token }}

  image:
    needs: archives
    if: vars.IMAGE_NAME != ''
    runs-on: ubuntu-latest
    timeout-minutes: 45
    permissions:
      contents: read
      packages: write
    env:
      IMAGE_NAME: ${{ vars.IMAGE_NAME }}
    steps:
      - uses: actions/checkout@v4
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - run: docker login "${IMAGE_NAME%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: .ci/release publish-image "$IMAGE_NAME"

  package:
    needs: [prepare, archives]
    if: vars.PUBLISH_PACKAGE == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
      - uses: actions/download-artifact@v4
        with:
          artifact-ids: ${{ needs.prepare.outputs.package }}
          path: cache/package
      - run: .ci/release publish-package
