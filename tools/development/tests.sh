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
  require_supported_system
  if [ "$(id -u)" != 0 ]; then
    echo "These tests start containers and need root. Use sudo, or run \"tools/dev test --quick\"." >&2
    return 1
  fi
  install_packages "${lists[@]}"
  grant_subordinate_ids
}

# run_selected PRESET JOBS BACKGROUND CTEST_ARGUMENTS...: runs the tests and prints "N passed, N failed" as the last line.
# BACKGROUND is empty, or names a test that gets a ctest of its own, so that the serial tests do not wait for that test.
run_selected() {
  local preset=$1 jobs=$2 background=$3 log=build/$1/ctest.log status=0 total failed pid
  shift 3
  export UBSAN_OPTIONS=print_stacktrace=1
  if [ -n "$background" ]; then
    # Without the trap, a background job would ignore Ctrl-C.
    (trap - INT; ctest_in "$preset" --output-on-failure --no-tests=error -R "^$background\$") >"$log.background" 2>&1 &
    pid=$!
    set -- "$@" -E "^$background\$"
  fi
  ctest_in "$preset" -j "$jobs" --output-on-failure "$@" | tee "$log" || status=1
  if [ -n "$background" ]; then
    wait "$pid" || status=1
    tee -a "$log" <"$log.background"
  fi
  read -r failed total < <(awk '/^[0-9]+% tests passed, / { failed += $4; total += $9 } END { print failed + 0, total + 0 }' "$log")
  echo "$((total - failed)) passed, $failed failed"
  [ "$status" = 0 ] && [ "$total" -gt 0 ]
}

run_tests() {
  local tier=default preset=release pattern='' background='' selection=() names jobs=4  # four jobs suit even few cores, because tests mostly wait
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
    extended) selection=(-L '^extended$'); [ -n "$pattern$*" ] || background=lint_test ;;  # the linters run at idle priority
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
  if [ "$tier" = extended ] && [ -z "$pattern" ]; then
    compile "$preset"  # builds everything, including the benchmarks that no test needs
  else
    compile "$preset" --target "${names[@]/#/for_}"
  fi
  [ "$preset" != tsan ] || prepare_thread_sanitizer
  echo "== 3 of 3: ${#names[@]} tests (after $SECONDS s)"
  run_selected "$preset" "$jobs" "$background" "${selection[@]}"
}
