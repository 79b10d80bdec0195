#!/bin/sh
# Writes the zone of the pod's machine to ZONE_FILE. It asks the API server, because not every Kubernetes version shows
# a pod the labels of its Node. It uses openssl, because the image has neither kubectl nor curl.
set -eu

case $KUBERNETES_SERVICE_HOST in
    *:*) server="[$KUBERNETES_SERVICE_HOST]:$KUBERNETES_SERVICE_PORT" ;;
    *) server="$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT" ;;
esac

# Some versions of openssl fail when the server closes the connection, so the HTTP status decides.
reply=$(printf '%s\r\n' "GET /api/v1/nodes/$NODE_NAME HTTP/1.0" "Host: $server" \
    "Authorization: Bearer $(cat "$CREDENTIALS/token")" \
    "Accept: application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1" "" |
    timeout 30 openssl s_client -quiet -verify_quiet -verify_return_error -CAfile "$CREDENTIALS/ca.crt" \
        -servername kubernetes.default.svc -verify_hostname kubernetes.default.svc -connect "$server") || true
case $reply in
    "HTTP/1."?" 200"*) ;;
    *)
        status=$(printf '%s\n' "${reply:-no reply}" | head -n 1 | tr -d '\r')
        echo "Cannot read the Node $NODE_NAME from $server: $status. The pod must be allowed to get nodes." >&2
        exit 1
        ;;
esac

zone=$(printf '%s\n' "$reply" | sed -n "s|.*\"labels\":{[^}]*\"$ZONE_LABEL\":\"\([^\"]*\)\".*|\1|p")
if [ -z "$zone" ]; then
    echo "The Node $NODE_NAME has no label $ZONE_LABEL. Label it, or change zones.label." >&2
    exit 1
fi
echo "$zone" > "$ZONE_FILE"
