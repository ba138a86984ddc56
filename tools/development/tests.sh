# shellcheck shell=bash
# `tools/dev test`: selects the tests of a tier, builds what they need, and runs them. Sourced by tools/dev.

# ctest_in PRESET ARGUMENTS...: runs ctest in the build directory of the preset.
ctest_in() {
  ctest --test-dir "build/$1" "${@:2}"
}

# Prints the names of the tests that ctest selects by these arguments, with their fixtures.
selected_tests() {
  ctest_in "$@" --show-only 2>/dev/null | sed -n 's/^ *Test *#[0-9]*: //p'
}

# Prepares a run with ThreadSanitizer, which needs an instrumented CAF, and a plain muster-box because it cannot follow a process into a container.
prepare_thread_sanitizer() {
  build release --target muster-box
  export MUSTER_TEST_HELPER=$PWD/build/release/bin/muster-box
  export TSAN_OPTIONS="suppressions=$PWD/tests/support/tsan.supp halt_on_error=1 die_after_fork=0"
  LD_LIBRARY_PATH=$(tools/tsan-caf build/tsan-caf)
  export LD_LIBRARY_PATH
}

# install_for_tier TIER PATTERN: installs the packages that the selected tests need.
install_for_tier() {
  local lists=(tools/packages.txt tests/packages.txt)
  case $1 in
    quick) require_packages tools/packages.txt; return ;;
    default) [ -z "$2" ] || lists+=(tests/lint/packages.txt tests/guest/packages.txt) ;;  # a pattern may select the lint or guest tests
    extended) lists+=(tests/lint/packages.txt tests/guest/packages.txt) ;;
    long) lists+=(tests/platforms/packages.txt tests/platforms/arm64/packages.txt tests/guest/packages.txt) ;;
  esac
  [ "$1" != long ] || command -v npm >/dev/null || lists+=(tests/page/packages.txt)  # other builds of Node.js conflict with Debian's npm
  require_supported_system
  if [ "$(id -u)" != 0 ]; then
    echo "These tests start containers and need root. Use sudo, or run \"tools/dev test --quick\"." >&2
    return 1
  fi
  install_packages "${lists[@]}"
  grant_subordinate_ids
}

# compile_for PRESET CTEST_ARGUMENTS...: builds what the selected tests need.
compile_for() {
  local names
  mapfile -t names < <(selected_tests "$@")
  compile "$1" --target "${names[@]/#/for_}"
}

# run_selected PRESET JOBS CTEST_ARGUMENTS...
run_selected() {
  ctest_in "$1" -j "$2" --output-on-failure --no-tests=error "${@:3}"
}

# in_idle_time LOG COMMAND...: starts a background job that gets only the processor time that the tests leave unused.
in_idle_time() {
  # Without the trap, a background job would ignore Ctrl-C.
  (trap - INT; chrt --idle --pid 0 "$BASHPID"; "${@:2}") >"$1" 2>&1 &
}

# run_default_tier PRESET JOBS: the cluster tests mostly wait, so the unit and actor tests are compiled meanwhile.
run_default_tier() {
  local log=build/$1/background.log status=0
  in_idle_time "$log" compile_for "$1" -L '^(unit|actor)$'
  run_selected "$@" -L '^cluster$' || status=1
  wait $! || { cat "$log"; return 1; }
  run_selected "$@" -L '^(unit|actor)$' && return "$status"
}

# run_extended_tier PRESET JOBS: the emulated guest must run alone, but uses only one core. The linters get the other cores meanwhile.
run_extended_tier() {
  local log=build/$1/background.log status=0
  in_idle_time "$log" run_selected "$@" -R '^lint_test$'
  [ "$1" != release ] || run_selected "$@" -R '^guest_test$' || status=1  # builds with a sanitizer have no guest test
  run_selected "$@" -L '^extended$' -E '^(lint|guest)_test$' || status=1
  wait $! || status=1
  cat "$log"
  return "$status"
}

# with_summary LOG COMMAND...: runs a command that calls ctest, and prints "N passed, N failed" as the last line.
with_summary() {
  local status=0 passed failed
  "${@:2}" | tee "$1" || status=1
  read -r passed failed < <(awk '/^[0-9]+% tests passed, / { failed += $4; total += $9 } END { print total - failed, failed + 0 }' "$1")
  echo "$passed passed, $((failed > status ? failed : status)) failed"  # a failed build counts as a failure
  [ "$status" = 0 ] && [ "$passed" -gt 0 ]
}

run_tests() {
  local tier=default preset=release pattern='' selection=() names run jobs=4  # four jobs suit even few cores, because tests mostly wait
  while [ $# -gt 0 ]; do
    case $1 in
      --quick | --extended | --long) [ "$tier" = default ] || usage; tier=${1#--} ;;
      --asan | --tsan) preset=${1#--} jobs=1 ;;
      -R) pattern=${2:?-R needs a pattern}; shift ;;
      -*) break ;;  # the remaining arguments are for ctest
      *) [ -z "$pattern" ] || usage; pattern=$1 ;;
    esac
    shift
  done
  # With a pattern, the quick and default tiers select from all tests that CI runs.
  case $tier in
    quick) [ -n "$pattern" ] || selection=(-L '^(unit|actor)$'); [ "$preset" != release ] || preset=quick ;;
    default) [ -n "$pattern" ] || selection=(-L '^(unit|actor|cluster)$') ;;
    extended) selection=(-L '^extended$'); [ "$jobs" = 1 ] || jobs=6 ;;  # these tests wait for many timeouts
    long) selection=(-C long -L '^long$') ;;
  esac
  [ -z "$pattern" ] || selection+=(-R "$pattern")
  selection+=("$@")

  echo "== 1 of 3: packages"
  install_for_tier "$tier" "$pattern"
  echo "== 2 of 3: building build/$preset (after $SECONDS s)"
  configure "$preset"
  cmake --build "build/$preset" --target build.ninja >/dev/null  # regenerates the build files, so that ctest knows newly added tests
  mapfile -t names < <(selected_tests "$preset" "${selection[@]}")
  if [ ${#names[@]} = 0 ]; then
    echo "No test of this tier matches \"$pattern\". \"ctest --test-dir build/$preset -C long -N\" lists all tests." >&2
    return 1
  fi
  if [ "$tier" = default ] && [ -z "$pattern$*" ]; then
    compile_for "$preset" -L '^cluster$'
    run=(run_default_tier "$preset" "$jobs")
  elif [ "$tier" = extended ] && [ -z "$pattern$*" ]; then
    compile "$preset"  # builds everything, including the benchmarks that no test needs
    run=(run_extended_tier "$preset" "$jobs")
  else
    compile_for "$preset" "${selection[@]}"
    run=(run_selected "$preset" "$jobs" "${selection[@]}")
  fi
  [ "$preset" != tsan ] || prepare_thread_sanitizer
  echo "== 3 of 3: ${#names[@]} tests (after $SECONDS s)"
  UBSAN_OPTIONS=print_stacktrace=1 with_summary "build/$preset/ctest.log" "${run[@]}"
}
