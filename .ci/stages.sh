# Shared by `.ci/run` and `.ci/full`, which define `stages` as "name:limit in seconds" and a function for each name.

# Runs the stages that the arguments name, or all, in the order of `stages`. Each prints the seconds it took.
run_stages() {
  local names=("${stages[@]%:*}") entry name limit started code
  if [ "${1:-}" = --list ]; then
    printf '%s\n' "${names[@]}"
    return
  fi
  for name in "$@"; do
    if ! printf '%s\n' "${names[@]}" | grep -qxF -- "$name"; then
      echo "no stage is named $name; there are: ${names[*]}" >&2
      return 2
    fi
  done
  for entry in "${stages[@]}"; do
    name=${entry%:*} limit=${entry#*:} started=$SECONDS code=0
    [ $# = 0 ] || [[ " $* " = *" $name "* ]] || continue
    echo "=== $name (limit $limit s)"
    timeout --kill-after=10 "$limit" bash -euo pipefail -c "$(declare -f); $name" || code=$?
    if [ "$code" != 0 ]; then
      echo "=== $name FAILED with exit code $code after $((SECONDS - started)) s"
      return 1
    fi
    echo "=== $name: $((SECONDS - started)) s"
  done
  echo "=== ${*:-all stages} passed in $SECONDS s"
}

# Installs the Debian packages that are missing.
install_packages() {
  local missing=() package
  for package in "$@"; do
    dpkg-query -W -f '${Status}' "$package" 2> /dev/null | grep -q 'ok installed' || missing+=("$package")
  done
  [ ${#missing[@]} = 0 ] || { apt-get update -qq && apt-get install -y -qq --no-install-recommends "${missing[@]}"; }
}

# Installs packages from conda-forge into the folder that the first argument names, unless it exists.
install_from_conda() { [ -d "$1" ] || micromamba create --quiet --yes --prefix "$PWD/$1" --channel conda-forge "${@:2}"; }

# Runs cargo-deny with deny.toml.
cargo_deny() {
  install_from_conda target/cargo-deny cargo-deny=0.19.0
  target/cargo-deny/bin/cargo-deny --locked "$@"
}

# Gives Rust the libraries for ARM and macOS. It needs rustup.
use_cross_rust() { rustup target add aarch64-unknown-linux-gnu {aarch64,x86_64}-apple-darwin; }
