"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_cluster_init(transcript):
    transcript.masks.append((r'\b\d{4}-\d\d-\d\d\b', '<date>'))
    transcript.run(
        'cluster init host1 host2 host3 --out prod --racks a,b,c',
        'cluster init host1 host2 host3 host4 --out prod --racks a,b,c,a',
        'cluster init host1 --out one --format json',
        'cluster init host1 host1 --out two',
        'cluster init host1 --out three --port x',
        'cluster init --out prod --rotate nothing',
    )
    transcript.lines += sorted(
        str(path.relative_to(transcript.folder)) for path in transcript.folder.glob('prod/**/*') if path.is_file()
    )


def test_user_provision(transcript):
    transcript.use_node_with_login()
    line = 'user provision billing read=orders write=invoices'
    transcript.run(
        line + ' --dry-run', line + ' --dry-run --format json', line, line, 'user provision x fly=orders', 'acl list'
    )
