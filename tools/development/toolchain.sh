# shellcheck shell=bash
# Checks the versions of the tools that Debian's stable releases do not have. Sourced by tools/dev.

# tools/get-toolchain installs into this directory.
[ ! -d build/toolchain/bin ] || PATH=$PWD/build/toolchain/bin:$PATH

# require_version NAME MINIMUM COMMAND...: the first version number that the command prints must be at least MINIMUM.
require_version() {
  local output found="$3 is not installed"
  if output=$("${@:3}" 2>/dev/null) && [[ $output =~ [0-9]+(\.[0-9]+)+ ]]; then
    dpkg --compare-versions "${BASH_REMATCH[0]}" ge "$2" && return
    found="$(command -v "$3") is version ${BASH_REMATCH[0]}"
  fi
  echo "muster needs $1 $2 or later, but $found. Put a newer version on the PATH, or run tools/get-toolchain." >&2
  return 1
}

require_build_tools() {
  require_version GCC 16 g++ -dumpfullversion && require_version CMake 4.4 cmake --version
}

# Only the linters and the accessibility trial run Node.js.
require_node() {
  require_version Node.js 26 node --version
}
