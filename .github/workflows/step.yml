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
        default: 45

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
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # npm checks each cached package against the lock file's hash.
      - uses: actions/cache@v4
        with:
          path: ~/.npm
          key: npm-${{ runner.os }}-${{ hashFiles('package-lock.json') }}
      - run: .ci/run "$STEP"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ inputs.step }}
          path: |
            cache/test/
            /tmp/open-pools-*/**/*.log
          if-no-files-found: ignore
