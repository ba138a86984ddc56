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
  build release --target muster-box muster-agent
  export MUSTER_TEST_HELPER=$PWD/build/release/bin/muster-box
  export TSAN_OPTIONS="suppressions=$PWD/tests/support/tsan.supp die_after_fork=0 $TSAN_OPTIONS"
  LD_LIBRARY_PATH=$(tools/tsan-caf build/tsan-caf)
  export LD_LIBRARY_PATH
}

# collect_sanitizer_reports DIRECTORY: a test that kills servers may not notice that a sanitizer has ended a server.
collect_sanitizer_reports() {
  rm -rf "$1"
  mkdir -m 1777 "$1"
  export ASAN_OPTIONS="log_path=$1/report" TSAN_OPTIONS="log_path=$1/report"
}

# check_sanitizer_reports DIRECTORY: prints the reports, and fails if there are any.
check_sanitizer_reports() {
  [ -n "$(ls -A "$1")" ] || return 0
  cat "$1"/*
  echo "FAILED: a sanitizer has written the reports above to $1"
  return 1
}

# install_for_tier TIER PATTERN: installs the packages that the selected tests need.
install_for_tier() {
  local lists=(tools/packages.txt tests/packages.txt)
  require_supported_system
  require_build_tools
  case $1 in ci | long) require_node ;; esac
  case $1 in
    quick) require_packages tools/packages.txt; return ;;
    default) [ -z "$2" ] || lists+=(tests/lint/packages.txt tests/guest/packages.txt) ;;  # a pattern may select tests of other tiers
    ci) lists+=(tests/lint/packages.txt) ;;
    extended) lists+=(tests/guest/packages.txt) ;;
    long) lists+=(tests/platforms/packages.txt tests/platforms/arm64/packages.txt tests/guest/packages.txt) ;;
  esac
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
  [ ${#names[@]} = 0 ] || compile "$1" --target "${names[@]/#/for_}"
}

# test_results ACTION RESULTS_FILE [TEST...]
test_results() {
  python3 -B tools/development/test_results.py "$@"
}

# run_selected RESULTS_FILE PRESET JOBS CTEST_ARGUMENTS...: a failed test is no error here, because the summary reports it.
run_selected() {
  { ctest_in "$2" -j "$3" --output-on-failure "${@:4}" || true; } | test_results record "$1"
}

# run_default_tier RESULTS_FILE PRESET JOBS: the cluster tests mostly wait, so the unit and actor tests are compiled in their idle time.
run_default_tier() {
  local log=build/$2/background.log
  # Without the trap, a background job would ignore Ctrl-C.
  (trap - INT; chrt --idle --pid 0 "$BASHPID"; compile_for "$2" -L '^(unit|actor)$') >"$log" 2>&1 &
  run_selected "$@" -L '^cluster$'
  echo "== unit and actor tests (after $SECONDS s)"
  if wait $!; then run_selected "$@" -L '^(unit|actor)$'; else cat "$log"; fi
}

# run_repeatedly COUNT ARGUMENTS_OF_RUN_SELECTED...: runs the tests COUNT times, beside one busy process for each core.
run_repeatedly() (
  local round busy=()
  for _ in $(seq "$(nproc)"); do
    setpriv --pdeathsig=KILL sh -c 'while :; do :; done' &
    busy+=($!)
  done
  trap 'kill "${busy[@]}"' EXIT
  for round in $(seq "$1"); do
    echo "== run $round of $1"
    run_selected "${@:2}"
  done
)

run_tests() {
  local tier=default preset='' pattern='' repeat='' reports='' beginning=begin status=0 selection=() expected=() names results finished
  local jobs=4  # four jobs suit even few cores, because tests mostly wait
  while [ $# -gt 0 ]; do
    case $1 in
      --quick | --ci | --extended | --long) [ "$tier" = default ] || usage; tier=${1#--} ;;
      --asan | --tsan) preset=${1#--} jobs=3 reports=$PWD/build/${1#--}/reports ;;
      --repeat) repeat=${2:-}; [[ $repeat =~ ^[1-9][0-9]*$ ]] || usage; shift ;;
      --resume) beginning=resume ;;
      -R) pattern=${2:?-R needs a pattern}; shift ;;
      -*) break ;;  # the remaining arguments are for ctest
      *) [ -z "$pattern" ] || usage; pattern=$1 ;;
    esac
    shift
  done
  [ -z "$repeat" ] || [ "$beginning" = begin ] || usage
  # With a pattern, the quick and default tiers select from all tests except the long ones.
  case $tier in
    quick) [ -n "$pattern" ] || selection=(-L '^(unit|actor)$') ;;
    default) [ -n "$pattern" ] || selection=(-L '^(unit|actor|cluster)$') ;;
    ci) selection=(-L '^ci$') ;;
    extended) selection=(-L '^extended$'); preset=${preset:-release}; [ -n "$reports" ] || jobs=6 ;;  # these tests wait for many timeouts
    long) selection=(-C long -L '^long$'); preset=${preset:-release} ;;
  esac
  preset=${preset:-quick}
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
  # Only a whole tier, or a part that is meant to be resumed, may replace the tier's results.
  results=build/$preset/results-$tier.txt
  [ -z "$pattern$repeat$*" ] || [ "$beginning" = resume ] || results=build/$preset/results-selection.txt
  finished=$(test_results "$beginning" "$results")
  [ -z "$finished" ] || selection+=(-E "^($finished)\$")

  local run=(run_selected "$results" "$preset" "$jobs" "${selection[@]}")
  if [ "$tier" = default ] && [ -z "$pattern$repeat$finished$*" ]; then
    compile_for "$preset" -L '^cluster$'
    run=(run_default_tier "$results" "$preset" "$jobs")
  else
    compile_for "$preset" "${selection[@]}"
  fi
  [ "$tier" != extended ] || [ -n "$pattern" ] || compile "$preset" --target benchmarks
  [ -z "$repeat" ] || run=(run_repeatedly "$repeat" "${run[@]:1}")
  [ -z "$reports" ] || collect_sanitizer_reports "$reports"
  [ "$preset" != tsan ] || prepare_thread_sanitizer
  echo "== 3 of 3: ${#names[@]} tests (after $SECONDS s)"
  UBSAN_OPTIONS=print_stacktrace=1 "${run[@]}"
  echo "== finished after $SECONDS s"
  for _ in $(seq "${repeat:-1}"); do expected+=("${names[@]}"); done
  test_results summarize "$results" "${expected[@]}" || status=1
  [ -z "$reports" ] || check_sanitizer_reports "$reports" || status=1
  return "$status"
}
