#!/bin/bash
# Five members in two failure domains, a container, the leader killed while somebody writes, and the leader back.
# demo.sh [--keep]: without it all is removed at the end.
set -euo pipefail
cd "$(dirname "$0")"
members=(n1 n2 n3 n4 n5)

if docker compose version >/dev/null 2>&1; then compose() { docker compose "$@"; }
else compose() { docker-compose "$@"; }; fi
at() { compose exec -T "$@"; }
say() { printf '\n%s\n' "$*"; }
status_of() { at "$1" muster status --json; }
until_true() {
  for _ in $(seq 120); do "$@" && return; sleep 0.5; done
  echo "Timed out after one minute waiting for: $*" >&2
  return 1
}
is_well() { at n1 muster status >/dev/null 2>&1; }

# Writes without a break; says the longest time between two that were done, in ms.
write_on() {
  # shellcheck disable=SC2016  # the shell in there expands it
  at "$1" sh -ec 'last=$(date +%s%3N) worst=0
    for n in $(seq 150); do
      incus config set "user.n=$n"
      now=$(date +%s%3N)
      [ $((now - last)) -le "$worst" ] || worst=$((now - last))
      last=$now
    done
    echo "$worst"'
}

[ "${1:-}" = --keep ] || trap 'compose down -v >/dev/null 2>&1' EXIT

say "1. Five members, n4 and n5 in another failure domain"
compose up -d "${members[@]}" domains
until_true is_well
at n1 muster status

leader=$(status_of n1 | sed -n 's/.*"leader":"\([^"]*\)".*/\1/p')
for other in "${members[@]}"; do [ "$other" = "$leader" ] || break; done
say "2. A container on $other"
at n1 incus image import /usr/share/muster/tiny.tar.gz --alias tiny
at n1 incus launch tiny hello --target "$other"

say "3. Kill the leader $leader while a client writes through $other"
worst=$(mktemp)
write_on "$other" >"$worst" &
writer=$!
sleep 1
docker kill "$(compose ps -q "$leader")" >/dev/null
wait "$writer"
echo "150 writes, none failed; the longest pause between two writes was $(cat "$worst") ms"
rm "$worst"

say "4. The container is still there"
at "$other" incus list

say "5. $leader comes back"
compose start "$leader"
until_true is_well
at "$other" incus cluster list
