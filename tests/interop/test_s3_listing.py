"""Tests listings and conditional writes on the servers of s3_server.py: MinIO 2025-01-20, Garage 2.2.0, rclone 1.73.3
and SeaweedFS 4.18.

Each case asserts how the servers differ, so that a new version which behaves otherwise is noticed, and that the broker's
listing is right all the same. test_backup_objects.c shows that the descriptions need no conditional write.
"""
import hashlib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

import pytest

from tests.support.programs import OBJECT_STORE_TEST

pytestmark = pytest.mark.interop


class TestListing:
    @pytest.fixture(autouse=True)
    def use_server(self, s3):
        self.s3 = s3

    def put(self, *keys):
        for key in keys:
            assert self.s3.request('PUT', key, body=b'x')[0] == 200, key

    def page(self, prefix, **query):
        """Returns the keys and the common prefixes of one response, and its continuation token."""
        query = {'list-type': '2', 'prefix': prefix, **{name.replace('_', '-'): value for name, value in query.items()}}
        root = ElementTree.fromstring(self.s3.request('GET', '', query)[1])
        names = [*root.iterfind('{*}Contents/{*}Key'), *root.iterfind('{*}CommonPrefixes/{*}Prefix')]
        return [name.text for name in names], root.findtext('{*}NextContinuationToken')

    def listed(self, folder):
        """Returns the names from object_store_list()."""
        settings = [f'{name}={value}' for name, value in self.s3.settings().items()]
        return subprocess.check_output([OBJECT_STORE_TEST, '--list', folder, *settings], text=True).splitlines()

    def only_on(self, kinds, is_observed):
        assert is_observed == (self.s3.kind in kinds), f'{self.s3.kind} has changed its behaviour'

    def test_order_and_start_after(self):
        keys = ['order/a-b/x', 'order/a/x', 'order/c']
        for key in reversed(keys):
            self.put(key)
            time.sleep(0.02)  # rclone sorts by the modification time.
        self.only_on(['rclone', 'seaweedfs'], self.page('order/')[0] != keys)
        self.only_on(['rclone', 'seaweedfs'], self.page('order/', start_after=keys[0])[0] != keys[1:])
        assert self.listed('order/') == ['a-b/', 'a/', 'c']

    def test_prefix_without_a_slash(self):
        keys = ['name/1', 'name/2', 'name2/1']
        self.put(*keys)
        seen, token = self.page('name', max_keys=1)
        while token:
            names, token = self.page('name', max_keys=1, continuation_token=token)
            seen += names
        self.only_on(['seaweedfs'], sorted(seen) != keys)
        assert self.listed('name/') == ['1', '2']

    def test_reserved_folder_names(self):
        self.put('hidden/x.versions/1', 'hidden/x.versions-ID/1', 'hidden/barnabas.backup/1')
        self.only_on(['seaweedfs'], 'hidden/x.versions/1' not in self.page('hidden/')[0])
        assert {'x.versions-ID/', 'barnabas.backup/'} <= set(self.listed('hidden/'))

    def test_object_with_the_name_of_a_folder(self):
        """The broker never writes such a pair. A foreign one must not hide the other entries."""
        self.put('both/a', 'both/c')
        self.s3.request('PUT', 'both/a/b', body=b'x')
        self.only_on(['garage'], {'both/a', 'both/a/b'} <= set(self.page('both/')[0]))
        assert 'c' in self.listed('both/')

    def test_emptied_folder_and_unfinished_upload(self):
        self.put('emptied/a/1')
        self.s3.request('DELETE', 'emptied/a/1')
        assert self.s3.request('POST', 'emptied/a/2', {'uploads': ''})[0] == 200
        assert self.listed('emptied/') in ([], ['a/'] if self.s3.kind == 'seaweedfs' else [])
        assert self.listed('emptied/a/') == []

    def test_url_encoding(self):
        self.put('url/a b', 'url/c+%20&é/d')
        self.only_on(['garage'], 'url/a+b' not in self.page('url/', encoding_type='url')[0])
        assert self.listed('url/') == ['a b', 'c+%20&é/'] and self.listed('url/c+%20&é/') == ['d']

    def test_leading_slash(self):
        self.put('/slash/a', '/slash/b/c')
        self.only_on(['rclone'], '/slash/a' in self.page('/slash/', delimiter='/')[0])
        assert {'a', 'b/'} <= set(self.listed('/slash/'))

    def test_several_pages(self):
        """Each large folder of the broker holds either folders or objects."""
        names = sorted(map(str, range(1010)))
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(self.put, [f'folders/{name}/x' for name in names], [f'objects/{name}' for name in names]))
        self.only_on(['seaweedfs'], len(self.page('objects/', max_keys=5000)[0]) > 1000)
        assert self.listed('objects/') == names
        assert self.listed('folders/') == self.listed('/folders/')[:1010] == [name + '/' for name in names]

    def test_changes_between_pages(self):
        """test_http_store.c and test_backup_objects.c show that repeated and omitted keys do no harm."""
        for method in 'PUT', 'DELETE':
            keys = [f'{method}/{name}' for name in 'abcd']
            for key in keys:
                self.put(key)
                time.sleep(0.02)
            names, token = self.page(method + '/', max_keys=2)
            self.s3.request(method, names[-1], body=b'y' * (method == 'PUT'))
            self.only_on(['rclone'], self.page(method + '/', continuation_token=token)[0] != keys[2:])

    def test_conditional_multipart_upload(self):
        self.put('multipart/a')
        upload = {'uploadId': ElementTree.fromstring(self.s3.request('POST', 'multipart/a', {'uploads': ''})[1]).findtext('{*}UploadId')}
        assert self.s3.request('PUT', 'multipart/a', {**upload, 'partNumber': '1'}, body=b'y')[0] == 200
        body = (f'<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"{hashlib.md5(b"y").hexdigest()}"</ETag></Part>'
                '</CompleteMultipartUpload>')
        status = self.s3.request('POST', 'multipart/a', upload, body=body.encode(), unsigned_headers={'if-none-match': '*'})[0]
        assert status == (412 if self.s3.kind in ('minio', 'seaweedfs') else 200), status

    def test_conditional_writes(self):
        def is_refused(method, key, header, value):
            return self.s3.request(method, key, body=b'y' * (method == 'PUT'), unsigned_headers={header: value})[0] == 412

        self.put('condition/a')
        wrong = '"' + '0' * 32 + '"'
        self.only_on(['minio', 'seaweedfs'], is_refused('PUT', 'condition/a', 'if-none-match', '*'))
        self.only_on(['minio', 'seaweedfs'], is_refused('PUT', 'condition/a', 'if-match', wrong))
        self.only_on(['seaweedfs'], is_refused('PUT', 'condition/b', 'if-match', wrong))
        self.only_on(['seaweedfs'], is_refused('DELETE', 'condition/a', 'if-match', wrong))
