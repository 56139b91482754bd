# Audits the cluster in each pull request.
# Copy this file to .github/workflows/. Replace OWNER and COMMIT with the repository and the commit of ekssim, and set your paths.
# To show the weaknesses in code scanning, set the repository variable EKSSIM_CODE_SCANNING to true. In a private repository,
# that needs GitHub Code Security.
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
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - id: ekssim
        uses: OWNER/ekssim@COMMIT
        with:
          files: |
            cluster.yaml
            manifests/
          arguments: --omit-accepted

      # A MISSED or OPEN verdict fails the step above, and its results matter most.
      - if: ${{ !cancelled() && steps.ekssim.outputs.verdict != '' && vars.EKSSIM_CODE_SCANNING == 'true' }}
        uses: github/codeql-action/upload-sarif@v4
        with:
          sarif_file: ekssim-report/results.sarif

      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: ekssim-audit
          path: ekssim-report/
