name: ekssim
description: Find what can take the services of an Amazon EKS cluster down, or check a change for regressions

inputs:
  command:
    description: audit or diff
    default: audit
  files:
    description: Your files and directories, one per line. Directories are read recursively. Both sides of a diff share them
  before:
    description: For diff, the files and directories before the change, one per line
  after:
    description: For diff, the files and directories after the change, one per line
  plan:
    description: For diff, a Terraform plan as JSON, instead of before and after
  arguments:
    description: Further arguments, one per line, such as --env=production or --max-cost-increase=10%
  fail-on-open:
    description: Whether an OPEN or UNKNOWN verdict fails the step, true or false
    default: "true"
  out:
    description: The directory for the results
    default: ekssim-report
  program:
    description: The path of an ekssim program. Without it, the action builds its own commit and caches the program

outputs:
  verdict:
    description: met, missed, open or unknown. Empty after an error
    value: ${{ steps.run.outputs.verdict }}
  exit-code:
    description: The exit code of ekssim
    value: ${{ steps.run.outputs.exit-code }}

# Inputs reach the scripts only through the environment, so that no file name can become a command.
runs:
  using: composite
  steps:
    - id: locate
      if: inputs.program == ''
      shell: bash
      run: '"$GITHUB_ACTION_PATH/.github/action/install.sh" locate'

    - id: cache
      if: inputs.program == ''
      uses: actions/cache/restore@v5
      with:
        path: ${{ steps.locate.outputs.program }}
        key: ${{ steps.locate.outputs.key }}

    - id: build
      if: inputs.program == '' && steps.cache.outputs.cache-hit != 'true'
      shell: bash
      run: '"$GITHUB_ACTION_PATH/.github/action/install.sh" build'

    # actions/cache would save only after a successful job, and a MISSED verdict fails the job.
    - id: save
      if: inputs.program == '' && steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@v5
      with:
        path: ${{ steps.locate.outputs.program }}
        key: ${{ steps.locate.outputs.key }}

    - id: run
      shell: bash
      run: '"$GITHUB_ACTION_PATH/.github/action/run.sh"'
      env:
        INPUT_PROGRAM: ${{ inputs.program || steps.locate.outputs.program }}
        INPUT_COMMAND: ${{ inputs.command }}
        INPUT_FILES: ${{ inputs.files }}
        INPUT_BEFORE: ${{ inputs.before }}
        INPUT_AFTER: ${{ inputs.after }}
        INPUT_PLAN: ${{ inputs.plan }}
        INPUT_ARGUMENTS: ${{ inputs.arguments }}
        INPUT_FAIL_ON_OPEN: ${{ inputs.fail-on-open }}
        INPUT_OUT: ${{ inputs.out }}
