# Checks the Terraform plan of each pull request with `ekssim diff`, and keeps one comment up to date.
# Copy this file to .github/workflows/. Replace OWNER and COMMIT with the repository and the commit of ekssim, and set the
# repository variable AWS_PLAN_ROLE to an IAM role that GitHub's OIDC provider may assume, with read access for `terraform plan`.
name: ekssim diff

on:
  pull_request:
    paths: ["terraform/**"]

permissions: {}

concurrency:
  group: ekssim-${{ github.event.pull_request.number }}
  cancel-in-progress: true

jobs:
  diff:
    # Pull requests from forks get neither AWS credentials nor a token that can comment.
    if: github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - uses: hashicorp/setup-terraform@v4
        with:
          terraform_wrapper: false # The wrapper adds its own lines to the JSON.

      - uses: aws-actions/configure-aws-credentials@v6
        with:
          role-to-assume: ${{ vars.AWS_PLAN_ROLE }}
          aws-region: eu-west-1

      # The plan holds secrets. It stays on this runner.
      - name: Plan
        working-directory: terraform
        run: |
          terraform init -input=false
          terraform plan -input=false -lock=false -out="$RUNNER_TEMP/plan.out"
          terraform show -json "$RUNNER_TEMP/plan.out" > "$RUNNER_TEMP/plan.json"

      # manifests/ holds the workloads: manifests, the output of helm template, or a snapshot.
      - uses: OWNER/ekssim@COMMIT
        with:
          command: diff
          plan: ${{ runner.temp }}/plan.json
          files: manifests/

      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: ekssim-diff
          path: ekssim-report/

  # This job runs no code of the pull request, and only it can write.
  comment:
    needs: diff
    if: ${{ !cancelled() && needs.diff.result != 'skipped' }}
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      pull-requests: write
    steps:
      # After an error there is no artifact, and the comment says so.
      - uses: actions/download-artifact@v8
        continue-on-error: true
        with:
          name: ekssim-diff

      - name: Create or update the comment
        env:
          GH_TOKEN: ${{ github.token }}
          NUMBER: ${{ github.event.pull_request.number }}
        run: |
          if [ ! -f summary.md ]; then
            printf '%s\n\n%s\n' '<!-- ekssim-diff -->' 'ekssim could not check the latest commit. See the workflow log.' > summary.md
          fi
          issues=repos/$GITHUB_REPOSITORY/issues
          own='.[] | select(.user.login == "github-actions[bot]" and (.body | startswith("<!-- ekssim-diff -->"))) | .id'
          ids=$(gh api --paginate "$issues/$NUMBER/comments" --jq "$own")
          if [ -n "$ids" ]; then
            gh api --silent --method PATCH "$issues/comments/${ids%%$'\n'*}" --field body=@summary.md
          else
            gh api --silent "$issues/$NUMBER/comments" --field body=@summary.md
          fi
