# What a Linux program needs in order to run. These functions only read the file, so it can be for another processor.

# The processor, as `uname -m` names it. Nothing for one other than these two.
processor_of() { readelf --file-header "$1" | sed -n 's/.*Machine:.*X86-64/x86_64/p; s/.*Machine:.*AArch64/aarch64/p'; }

# The path of the dynamic loader. This and the next two print nothing for a static program.
loader_of() { readelf --program-headers "$1" | sed -n 's/.*program interpreter: \(.*\)]/\1/p'; }

libraries_of() { readelf --dynamic "$1" | sed -n 's/.*(NEEDED).*\[\(.*\)]/\1/p'; }

# The oldest glibc that can run the program.
glibc_of() { readelf --version-info "$1" | sed -n 's/.*Name: GLIBC_\([0-9][0-9.]*\).*/\1/p' | sort -V | tail -n 1; }

# The name that Debian and OCI have for a processor.
architecture_for() {
  case $1 in
    x86_64) echo amd64 ;;
    aarch64) echo arm64 ;;
    *) dpkg --print-architecture ;;
  esac
}
