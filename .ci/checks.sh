# Shared by the scripts that try a packaged binary. They run in a temporary folder.

fail() {
  echo "FAIL: $1" >&2
  exit 1
}

# Usage: expect OUTPUT COMMAND...
expect() {
  local said
  said=$("${@:2}") || fail "${*:2} has failed"
  [ "$said" = "$1" ] || fail "${*:2} printed \"$said\", not \"$1\""
}

# Usage: refused TEXT COMMAND...
refused() {
  local said
  if said=$("${@:2}" 2>&1); then
    fail "${*:2} has succeeded"
  fi
  [[ $said = *"$1"* ]] || fail "${*:2} printed \"$said\", without \"$1\""
}

# Starts a command that runs `metaq up`, and waits until it is ready. Sets `server` to its process id.
start_server() {
  local deadline=$((SECONDS + 120))
  : > up.out
  "$@" > up.out 2> up.log &
  server=$!
  until grep -q '^ready' up.out; do
    if ! kill -0 "$server" || ((SECONDS > deadline)); then
      fail "the server is not ready: $(cat up.log)"
    fi
    sleep 0.1
  done
}

# The address that the server has printed for a role.
address_of() { awk -v role="$1" '$1 == role { print $2; exit }' up.out; }

# Stops the server, which has to exit with 0. An argument names the process to signal, if `server` only wraps it.
stop_server() {
  kill "${1:-$server}"
  wait "$server" || fail "the server has exited with $?: $(cat up.log)"
  server=
}
