name: Prepare the Debian container
description: Adds what `.ci/run` and `cargo xtask` expect to the image `rust`.
runs:
  using: composite
  steps:
    # The checkout belongs to the runner's user, but the container runs as root.
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
