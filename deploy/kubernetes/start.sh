#!/bin/sh
# Starts the node of a StatefulSet's pod. The Helm chart and the Kustomize manifests have identical copies.
set -eu

# Succeeds if the operator has chosen the setting in the environment or in torc.conf.
is_set() { # is_set SETTING VARIABLE
    printenv "$2" > /dev/null || grep -qiE "^[[:space:]]*$1[[:space:]=]" "$TORC_CONFIG"
}

default() { # default SETTING VARIABLE VALUE
    is_set "$1" "$2" || export "$2=$3"
}

# The image's TORC_BIND covers only IPv4, and would override torc.conf.
if [ "${TORC_BIND:-}" = 0.0.0.0 ]; then
    unset TORC_BIND
fi
default bind TORC_BIND "0.0.0.0 -::*"
# The remaining quarter is for the page cache, and for commands that run through kubectl exec.
default maxmemory TORC_MAXMEMORY "$((POD_MEMORY_BYTES * 3 / 4))"
# DOTNET_PROCESSOR_COUNT is rounded up, so it would overstate the budget of a pod with a fraction of a CPU.
if [ "$POD_MILLICPUS" -gt 0 ] && [ "$POD_MILLICPUS" -lt 1000 ] &&
    ! is_set cpu-budget-percent TORC_CPU_BUDGET_PERCENT; then
    # This is the setting's old name, which images of every version accept.
    default processor-budget-percent TORC_PROCESSOR_BUDGET_PERCENT "$(((POD_MILLICPUS + 9) / 10))"
fi
if [ -n "${ZONE_FILE:-}" ]; then
    zone=$(cat "$ZONE_FILE")
    default rack TORC_RACK "$zone"
    # Only its volume keeps a pod in its zone, so a pod that has lost its volume can start in another one.
    default move-on-rack-change TORC_MOVE_ON_RACK_CHANGE on
    default availability-zone TORC_AVAILABILITY_ZONE "$zone"
fi

# Nodes know each other by the names of their pods, because a pod's address changes with every restart.
set_name=${POD_NAME%-*}
domain=$set_name-peers.$POD_NAMESPACE.svc
first=$(seq -s , -f "$set_name-%g.$domain:7379" 0 "$((FIRST_PODS - 1))")
if [ "${POD_NAME##*-}" -lt "$FIRST_PODS" ]; then
    set -- --first-nodes "$first"
else
    set -- --seeds "$first"
fi
exec torc serve --advertise "$POD_NAME.$domain" "$@"
