"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

import re

from tests.console.transcript import AUTHORIZER


def test_security_changes(transcript):
    transcript.use_nodes(1, 'super.users=User:ANONYMOUS', AUTHORIZER)
    password = 'a long password\n'
    transcript.change('user create alice', stdin=password)
    transcript.write('password.txt', password)
    transcript.change('user alter alice scram-sha-512 iterations=8192 --new-password-file password.txt', undo='')
    transcript.run(
        'user create alice', 'user alter nobody', 'user create bob md5', 'user create bob iterations=1', stdin=password
    )
    transcript.change("acl create alice consumer topic:orders 'group:billing-*'")
    transcript.change('acl create --deny alice write topic:orders host=10.9.0.1', undo='')
    transcript.run(
        'acl create bob role=viewer --dry-run',
        'acl create bob fly topic:orders',
        'acl create bob read orders',
        'acl create bob read',
    )
    transcript.change('quota alter user=alice produce=10MB request=50%')
    transcript.run(
        "quota alter 'client=*' fetch=1MB --format json",
        'quota alter user=alice speed=1',
        'quota alter alice produce=1',
        'quota alter ip=10.0.0.1 connections=5',
    )
    transcript.change('policy alter team-a. retention.ms=1h..7d total.partitions=500')
    transcript.run('policy alter team-a. partitions=many', 'topic create team-a.x retention.ms=30d')
    transcript.change('user block bob')
    transcript.show(
        'user list',
        'user list --blocked',
        'acl list',
        'acl check alice read topic:orders',
        'quota list',
        'policy list',
        'cluster describe --certificates',
    )
    transcript.run(
        'acl list alice topic:orders',
        'acl check alice write topic:orders',
        'quota list user=alice',
        'policy list team-b.',
        'user block bob --off --dry-run',
    )
    transcript.complete('acl create alice ')
    transcript.change('user unblock bob', undo='')
    transcript.change('policy delete team-a. retention.ms', undo='')
    transcript.change('quota delete user=alice produce', undo='')
    transcript.change('acl delete alice topic:orders', undo='')
    transcript.run('acl delete nobody', 'quota delete user=nobody', 'policy delete nothing.', 'user delete alice')
    transcript.change('user delete alice --confirm alice', undo='')


def test_tokens(transcript):
    transcript.use_node_with_login('delegation.token.secret.key=a-secret-key')
    transcript.masks.insert(0, (r'[\w+/]{86}==', '<password>'))
    transcript.change('token create renewer=scheduler lifetime=3d')
    token = re.search(r'"(?:token_id|id|name)": "([\w-]{22})"', transcript.attempt('token list --format json').stdout)[
        1
    ]
    transcript.replacements[token] = '<id>'
    transcript.show('token list', keeps_numbers=False)
    transcript.run(f'token export {token}', 'token export nothing', 'token create lifetime=long', 'token renew nothing')
    transcript.change(f'token renew {token} 12h')
    transcript.change(f'token delete {token}')
