#!/usr/bin/env bash
# `rclone serve s3` 1.73.3 differs from the S3 API in two responses to valid multipart requests. ListMultipartUploads on
# a bucket that has had no upload fails with NoSuchUpload instead of returning an empty list. The response to
# CreateMultipartUpload has the root element InitiateMultipartUpload instead of InitiateMultipartUploadResult. Output seen:
#
#   list: 404 Error NoSuchUpload
#   create: 200 InitiateMultipartUpload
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
import sys
import time
from xml.etree import ElementTree


def send(method, path):
    for _ in range(300):
        try:
            connection = http.client.HTTPConnection('127.0.0.1', int(sys.argv[1]))
            connection.request(method, path)
            break
        except ConnectionRefusedError:
            time.sleep(0.1)
    response = connection.getresponse()
    root = ElementTree.fromstring(response.read())
    return f'{response.status} {root.tag.split("}")[-1]} {root.findtext("{*}Code", "")}'.strip()


listed, created = send('GET', '/bucket?uploads'), send('POST', '/bucket/key?uploads')
print(f'list: {listed}\ncreate: {created}')
assert (listed, created) == ('404 Error NoSuchUpload', '200 InitiateMultipartUpload'), 'the behaviour has changed'
PYTHON
