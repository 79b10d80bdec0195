name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  DOTNET_CLI_TELEMETRY_OPTOUT: "1"
  DOTNET_NOLOGO: "1"

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        # The part large-keys needs more disk space than a hosted runner has.
        run: |
          parts="$(.ci/nightly --list | cut -d ' ' -f 1 | grep -vx large-keys | jq -Rnc '[inputs]')"
          echo "parts=$parts" >> "$GITHUB_OUTPUT"

  part:
    needs: list
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # .ci/setup needs root on Debian 12, and some tests mount file systems and create network namespaces.
    container:
      image: node:20-bookworm
      options: --init --privileged
    env:
      PART: ${{ matrix.part }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/nightly "$PART"
      - name: Show the part's line for .ci/nightly-passes
        run: grep "^$PART " .ci/nightly-passes >> "$GITHUB_STEP_SUMMARY"
