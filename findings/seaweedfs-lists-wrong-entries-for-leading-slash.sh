#!/usr/bin/env bash
# SeaweedFS 4.18 stores and returns the objects /p/a and /p/d/b, but ListObjectsV2 with the prefix /p/ and the delimiter /
# omits the first, reports a folder /p/p/ that never existed, and reports another that does not begin with the prefix.
# The S3 API requires the key /p/a and the common prefix /p/d/. Output seen:
#
#   keys: []
#   common prefixes: ['/p/p/', 'p/d/']
set -eu
work=$(mktemp -d)
pid=
ports=()
clean_up() {
    [ -z "$pid" ] || { kill -KILL "$pid"; wait "$pid" 2>/dev/null || true; }
    for port in "${ports[@]}"; do
        rm -f /tmp/seaweedfs-*-"$port".sock
    done
    rm -rf "$work"
}
trap clean_up EXIT
micromamba create -q -y -r "$work/root" -p "$work/env" -c conda-forge --override-channels seaweedfs=4.18 >/dev/null
read -ra ports < <(python3 -c 'import socket; print(*(s.getsockname()[1] for s in [socket.create_server(("127.0.0.1", 0)) for _ in range(8)]))')
options=()
for name in {s3,master,volume,filer}.port{,.grpc}; do
    options+=("-$name=${ports[${#options[@]}]}")
done
cd "$work"
mkdir data
echo '{"identities": [{"name": "anonymous", "actions": ["Admin", "Read", "Write", "List"]}]}' >identities.json
HOME=$work env/bin/weed server -dir="$work/data" -ip=127.0.0.1 -ip.bind=127.0.0.1 -s3 -s3.port.iceberg=0 -master.telemetry=false \
    -s3.config=identities.json -volume.max=100 -master.volumeSizeLimitMB=16 "${options[@]}" >log 2>&1 &
pid=$!
python3 - "${ports[0]}" <<'PYTHON'
import http.client
import sys
import time
from xml.etree import ElementTree


def send(method, path, body=None):
    for _ in range(600):
        try:
            connection = http.client.HTTPConnection('127.0.0.1', int(sys.argv[1]), timeout=60)
            connection.request(method, path, body)
            response = connection.getresponse()
            if response.status == 200:
                return response.read()
            assert response.status >= 500, response.read()
        except ConnectionRefusedError:
            pass
        time.sleep(0.2)
    sys.exit(f'{method} {path} keeps failing')


send('PUT', '/bucket')
for key in '/p/a', '/p/d/b':
    send('PUT', '/bucket/' + key, b'x')
    assert send('GET', '/bucket/' + key) == b'x'
root = ElementTree.fromstring(send('GET', '/bucket?list-type=2&prefix=%2Fp%2F&delimiter=%2F'))
keys, prefixes = ([name.text for name in root.iterfind(path)] for path in ('{*}Contents/{*}Key', '{*}CommonPrefixes/{*}Prefix'))
print(f'keys: {keys}\ncommon prefixes: {prefixes}')
assert (keys, prefixes) == ([], ['/p/p/', 'p/d/']), 'the behaviour has changed'
PYTHON
