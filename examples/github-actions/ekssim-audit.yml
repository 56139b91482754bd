# Audits the cluster in each pull request, and shows the weaknesses in code scanning.
# Copy this file to .github/workflows/. Replace OWNER and COMMIT with the repository and the commit of ekssim, and set your paths.
name: ekssim audit

on:
  pull_request:
  # Pull requests share the program that a run on the default branch has cached.
  push:
    branches: [main]

permissions: {}

jobs:
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      actions: read # upload-sarif needs it in a private repository.
      contents: read
      security-events: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false

      - id: ekssim
        uses: OWNER/ekssim@COMMIT
        with:
          files: |
            cluster.yaml
            manifests/
          arguments: --omit-accepted

      # A MISSED verdict fails the step above, and its results matter most.
      - if: ${{ !cancelled() && steps.ekssim.outputs.verdict != '' }}
        uses: github/codeql-action/upload-sarif@v3
        with:
          sarif_file: ekssim-report/results.sarif

      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: ekssim-audit
          path: ekssim-report/
