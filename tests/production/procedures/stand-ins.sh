# What the manual's lines need and the test's hosts lack. Each line runs in a shell that has read this file.
# HOMES has a folder for each host, and RELEASE is the binary that the clone would build.

sudo() {
  if [ "$1" = -u ]; then
    setpriv --reuid "$2" --regid "$2" --clear-groups env -i PATH=/usr/local/bin:/usr/bin:/bin "${@:3}"
  else
    "$@"
  fi
}

# Copies to the home of the host that the last argument names.
scp() {
  local target=${*: -1}
  cp --dereference "${@:1:$#-1}" "$HOMES/${target%:}/"
}

cargo() {
  [ "$*" = "install --locked --path ." ] || return 2
  mkdir -p ~/.cargo/bin "$HOMES/bin"
  ln -sf "$RELEASE" ~/.cargo/bin/metaq
  ln -sf "$RELEASE" "$HOMES/bin/metaq"
}

# The hosts have the packages of the machine that runs the test.
apt-get() { [ "$1" = install ] && command -v "${@:2}"; }

systemctl() {
  echo "the test runs \`sudo systemctl\` only in a line of its own" >&2
  return 2
}
