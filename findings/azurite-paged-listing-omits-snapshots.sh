#!/usr/bin/env bash
# In Azurite 3.37.0, List Blobs with include=snapshots omits entries if a page ends between two entries of the same blob,
# because the continuation marker holds only the blob's name. The listing reports no error. Output seen, for a blob "a"
# with two snapshots and a blob "b":
#
#   maxresults=4: a a a b
#   maxresults=2: a a b
#   maxresults=1: a b
set -eu
work=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || { kill "$pid"; wait "$pid" || true; }; rm -rf "$work"' EXIT
cd "$work"
npm install --prefix . --silent --prefer-offline --ignore-scripts --no-audit --no-fund azurite@3.37.0
port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
AZURITE_ACCOUNTS=acme:$(printf key | base64) node_modules/.bin/azurite-blob --blobHost 127.0.0.1 --blobPort "$port" \
    --inMemoryPersistence --disableTelemetry --silent >log &
pid=$!
until grep -qs 'successfully listens' log; do
    kill -0 "$pid"
    sleep 0.5
done
python3 - "$port" <<'PYTHON'
import base64
import email.utils
import hmac
import http.client
import sys
from urllib.parse import urlencode
from xml.etree import ElementTree


def send(method, path, **query):
    headers = {} if query else {'x-ms-blob-type': 'BlockBlob'}
    headers.update({'x-ms-date': email.utils.formatdate(usegmt=True), 'x-ms-version': '2021-12-02'})
    lines = [method, *[''] * 11, *map(':'.join, headers.items()), '/acme/acme' + path, *map(':'.join, sorted(query.items()))]
    headers['Authorization'] = 'SharedKey acme:' + base64.b64encode(hmac.digest(b'key', '\n'.join(lines).encode(), 'sha256')).decode()
    connection = http.client.HTTPConnection('127.0.0.1', int(sys.argv[1]))
    connection.request(method, f'/acme{path}?{urlencode(query)}'.rstrip('?'), headers=headers)
    response = connection.getresponse()
    assert response.status < 300, response.read()
    return response.read()


def names(**query):
    page = ElementTree.fromstring(send('GET', '/box', restype='container', comp='list', include='snapshots', **query))
    marker = page.findtext('NextMarker')
    return [name.text for name in page.iter('Name')] + (names(**{**query, 'marker': marker}) if marker else [])


send('PUT', '/box', restype='container')
for name in 'ab':
    send('PUT', '/box/' + name)
    send('PUT', '/box/a', comp='snapshot')
seen = {size: ' '.join(names(maxresults=size)) for size in '421'}
for size, listed in seen.items():
    print(f'maxresults={size}: {listed}')
assert list(seen.values()) == ['a a a b', 'a a b', 'a b'], 'the behaviour has changed'
PYTHON
