# shellcheck shell=bash
# Checks that this system is supported, and installs packages. Sourced by tools/dev.
#
# A package list has one requirement per line. "a | b" takes the first name that is installed, or
# else the first that apt offers; "a | nothing" is for a package that only some releases have. A line
# that ends in "[amd64]" applies to that architecture only.

as_root() {
  if [ "$(id -u)" = 0 ]; then
    "$@"
  elif command -v sudo >/dev/null; then
    sudo "$@"
  else
    echo "Cannot run \"$*\": it needs root, and sudo is not installed. Run tools/dev as root." >&2
    return 1
  fi
}

# check_system OS_RELEASE_FILE MACHINE: fails with the reason if muster cannot be built there.
check_system() (
  ID='' ID_LIKE='' VERSION_ID='' PRETTY_NAME='an unknown system'
  # shellcheck disable=SC1090
  [ ! -r "$1" ] || . "$1"
  refuse() {
    echo "Cannot build muster on $1. It needs Debian 12 or later, or Ubuntu 24.04 or later, on x86_64 or arm64." >&2
    echo "Nothing was installed. Use a virtual machine with such a system, or see docs/start/install.md for Docker." >&2
    exit 1
  }
  case $2 in x86_64 | aarch64) ;; *) refuse "the architecture $2" ;; esac
  case $ID in
    debian) [ -z "$VERSION_ID" ] || [ "${VERSION_ID%%.*}" -ge 12 ] || refuse "$PRETTY_NAME" ;;  # Debian testing has no version number
    ubuntu) [ "${VERSION_ID%%.*}" -ge 24 ] || refuse "$PRETTY_NAME" ;;
    *) [[ " $ID_LIKE " =~ \ (debian|ubuntu)\  ]] || refuse "$PRETTY_NAME" ;;
  esac
  case $ID-$VERSION_ID in
    debian-12 | debian-13) ;;
    *) echo "Note: muster's tests have not been run on $PRETTY_NAME. See \"Supported systems\" in docs/start/install.md." >&2 ;;
  esac
)

# Checks that the system is supported, only once per run, so that the notice about an untested system is not repeated.
require_supported_system() {
  [ -n "${is_system_checked:-}" ] || check_system /etc/os-release "$(uname -m)" || return 1
  is_system_checked=1
}

# Prints each requirement in the package lists "$@" that no installed package satisfies.
missing_requirements() {
  dpkg-query -W -f '${db:Status-Status} ${Package}\n' |
    awk -v architecture="[$(dpkg --print-architecture)]" '
      FILENAME == "-" { if ($1 == "installed") installed[$2]; next }
      { sub(/#.*/, "") }
      $NF ~ /^\[/ { if ($NF != architecture) next; NF-- }
      NF == 0 || seen[$0]++ { next }
      { for (i = 1; i <= NF; i++) if ($i in installed) next; print }' - "$@"
}

# Reads requirements from standard input and prints the package to install for each. Fails if apt cannot satisfy a requirement.
choose_packages() {
  local requirements names
  requirements=$(cat)
  read -ra names <<<"$(tr '|\n' '  ' <<<"$requirements")"
  LC_ALL=C apt-cache policy "${names[@]}" 2>/dev/null |
    REQUIREMENTS=$requirements awk '
      /^[^ ]/ { name = $1; sub(/:.*/, "", name) }
      $1 == "Candidate:" && $2 != "(none)" { offered[name] }
      END {
        count = split(ENVIRON["REQUIREMENTS"], lines, "\n")
        for (line = 1; line <= count; line++) {
          choices = split(lines[line], choice, /[ |]+/)
          for (i = 1; i <= choices && !(choice[i] in offered); i++) continue
          if (i <= choices) print choice[i]
          else if (choice[choices] != "nothing") absent = absent "\n  " lines[line]
        }
        if (absent == "") exit
        print "Cannot install what muster needs, because apt does not offer:" absent >"/dev/stderr"
        print "Nothing was installed. Check the package sources; Ubuntu needs the component \"universe\"." >"/dev/stderr"
        exit 1
      }'
}

# Fails if the distribution is too old. Debian derivatives have arbitrary release numbers, so the version of their CMake package indicates their age.
check_package_age() {
  local version
  version=$(LC_ALL=C apt-cache policy cmake | awk '$1 == "Candidate:" { print $2 }')
  dpkg --compare-versions "$version" ge 3.25 && return
  echo "Cannot build muster: this system offers CMake $version, and is older than Debian 12 and Ubuntu 24.04. Nothing was installed." >&2
  return 1
}

# Installs the missing packages of the package lists in "$@".
install_packages() {
  local missing packages
  require_supported_system || return 1
  missing=$(missing_requirements "$@") || return 1
  [ -n "$missing" ] || return 0
  if packages=$(choose_packages <<<"$missing" 2>/dev/null) && [ -z "$packages" ]; then return 0; fi
  as_root apt-get update -q || return 1
  packages=$(choose_packages <<<"$missing") && check_package_age || return 1
  # shellcheck disable=SC2086
  echo "installing:" $packages
  # shellcheck disable=SC2086
  as_root env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install -yq --no-install-recommends $packages
}

# Fails if a package of the package lists in "$@" is missing. Does not need root.
require_packages() {
  local missing
  require_supported_system || return 1
  missing=$(missing_requirements "$@") || return 1
  [ -n "$missing" ] || return 0
  echo "Packages are missing: $(paste -sd, <<<"$missing" | sed 's/,/, /g'). Run \"tools/dev setup\" once; it needs root." >&2
  return 1
}

# Gives root a range of subordinate ids for unprivileged containers; Debian reserves none. The
# smaller range of earlier releases is extended if no other user has the ids above that range.
grant_subordinate_ids() {
  local file
  for file in /etc/subuid /etc/subgid; do
    awk -F: '$2 > 1000000 { exit 1 }' "$file" 2>/dev/null &&
      sed -i 's/^root:1000000:65536$/root:1000000:1000000000/' "$file"
    grep -q '^root:' "$file" 2>/dev/null || echo root:1000000:1000000000 >>"$file"
  done
}
