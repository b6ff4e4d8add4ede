"""Runs the object store's contract test (tests/unit/os/test_object_store.c) on S3 servers, and checks the messages for
wrong settings.

MinIO runs with TLS and server-side encryption. Amazon S3 itself has not been tested.
"""
import os
import subprocess

import pytest

from tests.support.programs import OBJECT_STORE_TEST
from tests.support.s3_server import ACCESS_KEY, SECRET_KEY

pytestmark = pytest.mark.interop

STORAGE = 'rsm.config.storage.'


def as_arguments(settings):
    return [f'{name}={value}' for name, value in settings.items()]


def expect_check(s3, changes, expected):
    settings = {**s3.settings(), **{STORAGE + name: value for name, value in changes.items()}}
    output = subprocess.run([OBJECT_STORE_TEST, '--check', *as_arguments(settings)], check=True, stdout=subprocess.PIPE, text=True).stdout
    print(f'{s3.kind} {changes}: {output}', end='')
    assert expected in output, f'expected "{expected}"'
    assert output == 'ok\n' or (s3.url in output and settings[STORAGE + 's3.bucket.name'] in output)
    assert ACCESS_KEY[:-1] not in output and SECRET_KEY[:-1] not in output


def test_contract(s3):
    settings = s3.settings()
    if s3.ca_file:
        settings[STORAGE + 's3.server.side.encryption'] = 'aws:kms'
        settings[STORAGE + 's3.server.side.encryption.kms.key.id'] = 'tiered'
    # rclone 1.73.3 reports a key that is too long for its file system as an InternalError.
    skipped = {'SKIPPED_TESTS': '*longer_than_a_file_name'} if s3.kind == 'rclone' else {}
    subprocess.run([OBJECT_STORE_TEST, *as_arguments(settings)], check=True, env={**os.environ, **skipped})
    assert s3.keys() == [] and s3.uploads() == [], (s3.keys(), s3.uploads())


def test_wrong_settings(s3):
    expect_check(s3, {'s3.bucket.name': 'missing'}, 'create the bucket')
    expect_check(s3, {'aws.access.key.id': ACCESS_KEY[:-1] + '0'}, 'HTTP 403')
    expect_check(s3, {'aws.secret.access.key': SECRET_KEY[:-1] + '0'}, 'HTTP 403')
    if s3.ca_file:
        expect_check(s3, {'s3.ca.file': ''}, 's3.ca.file')
        expect_check(s3, {'s3.ca.file': '', 'aws.certificate.check.enabled': 'false'}, 'ok\n')
        expect_check(s3, {'s3.server.side.encryption': 'aws:kms', 's3.server.side.encryption.kms.key.id': 'other'},
                     'cannot write')
    s3.kill()
    expect_check(s3, {'s3.api.call.timeout': '200'}, 'check that the store is running')
    s3.start()
    expect_check(s3, {}, 'ok\n')
