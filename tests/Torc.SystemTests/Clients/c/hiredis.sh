#!/bin/sh
# Compiles hiredis.c and executes it. The executable is deleted first, so that no file remains even after a kill.
set -e
program="$(mktemp)"
gcc -O1 -Wall -Wextra -o "$program" "$(dirname "$0")/hiredis.c" -lhiredis
exec 3< "$program"
rm "$program"
exec /proc/self/fd/3 "$@"
