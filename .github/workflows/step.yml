# Runs one step of .ci/run. The other workflows call this for each of their jobs.
name: Step

on:
  workflow_call:
    inputs:
      step:
        description: The step of .ci/run.
        type: string
        required: true
      timeout-minutes:
        type: number
        default: 90

permissions:
  contents: read

jobs:
  run:
    name: ${{ inputs.step }}
    runs-on: ubuntu-latest
    # .ci/run installs Debian's packages as root, and some tests create namespaces and users. Without these rights
    # those tests would skip themselves, which fails the step.
    container:
      image: node:24-bookworm
      options: --init --privileged
    timeout-minutes: ${{ inputs.timeout-minutes }}
    env:
      STEP: ${{ inputs.step }}
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # npm checks each cached package against the lock file's hash.
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: ~/.npm
          key: npm-${{ runner.os }}-${{ hashFiles('package-lock.json') }}
      - run: .ci/run "$STEP"
      - if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: logs-${{ inputs.step }}
          path: |
            cache/test/
            /tmp/open-pools-*/**/*.log
          if-no-files-found: ignore
