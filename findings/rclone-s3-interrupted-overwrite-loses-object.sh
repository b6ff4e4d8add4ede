#!/usr/bin/env bash
# `rclone serve s3` 1.73.3 loses an object if the connection ends while a PutObject is overwriting it. In the S3 API, a
# put that does not complete leaves the old object in place. Output seen:
#
#   before: 200
#   after: 404
set -eu
work=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || { kill "$pid"; wait "$pid" || true; }; rm -rf "$work"' EXIT
micromamba create -q -y -r "$work/root" -p "$work/env" -c conda-forge --override-channels rclone=1.73.3 >/dev/null
mkdir -p "$work/data/bucket"
port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
HOME=$work "$work/env/bin/rclone" serve s3 -q --addr "127.0.0.1:$port" "$work/data" &
pid=$!
python3 - "$port" <<'PYTHON'
import http.client
import socket
import sys
import time


def connect():
    for _ in range(300):
        try:
            connection = http.client.HTTPConnection('127.0.0.1', int(sys.argv[1]), timeout=60)
            connection.connect()
            return connection
        except ConnectionRefusedError:
            time.sleep(0.1)


def send(method, body=None):
    connection = connect()
    connection.request(method, '/bucket/key', body)
    return connection.getresponse().status


assert send('PUT', b'old') == 200
before = send('GET')
upload = connect()
upload.request('PUT', '/bucket/key', b'n' * 500, {'Content-Length': '1000'})
upload.sock.shutdown(socket.SHUT_WR)
assert upload.getresponse().status != 200
after = send('GET')
print(f'before: {before}\nafter: {after}')
assert (before, after) == (200, 404), 'the behaviour has changed'
PYTHON
