"""A minimal client of the test cluster's API server."""
import http.client
import json
import ssl

API_PORT = 6443


class ApiError(Exception):
    pass


class Api:
    def __init__(self, token):
        self.token = token
        context = ssl.create_default_context(cafile="server.crt")
        self.connection = http.client.HTTPSConnection("127.0.0.1", API_PORT, context=context, timeout=60)

    def call(self, method, path, body=None):
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        try:
            self.connection.request(method, path, body and json.dumps(body), headers)
            response = self.connection.getresponse()
            text = response.read()
        except (OSError, http.client.HTTPException) as error:
            self.connection.close()
            raise ApiError(f"{method} {path}: {error}") from error
        if response.status >= 300:
            raise ApiError(f"{method} {path}: {response.status} {text[:300]}")
        return json.loads(text) if text.startswith(b"{") else text

    def items(self, resource):
        return self.call("GET", f"/api/v1/{resource}")["items"]

    def is_ready(self):
        try:
            return self.call("GET", "/readyz") == b"ok"
        except ApiError:
            return False


def path_of(resource, owner, name=None):
    """The path of an object, or of another object in its namespace."""
    metadata = owner["metadata"]
    return f"/api/v1/namespaces/{metadata['namespace']}/{resource}/{name or metadata['name']}"
