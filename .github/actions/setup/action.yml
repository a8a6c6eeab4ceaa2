name: Set up
description: Gives Rust's image what the scripts in .ci need and do not install themselves.
runs:
  using: composite
  steps:
    # The runner's user owns the checkout, and the container runs as root.
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    # The image's Python is too old, and those of actions/setup-python need the runner's glibc.
    - run: |
        micromamba create --quiet --yes --prefix /opt/python --channel conda-forge "python=$(cat .python-version)" pip
        echo /opt/python/bin >> "$GITHUB_PATH"
      shell: bash
