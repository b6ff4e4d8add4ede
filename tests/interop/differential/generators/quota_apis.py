"""AlterClientQuotas and DescribeClientQuotas. Valid quotas are too high to throttle the test's own requests."""
from ..scenario import Changes, generator

CLIENT_KEYS = ('producer_byte_rate', 'consumer_byte_rate', 'request_percentage', 'controller_mutation_rate')


def pick_types(s):
    return s.usually(s.pick(['user'], ['client-id'], ['client-id', 'user'], ['ip']), [], ['ip', 'user'], ['group'], [''])


def pick_name(s, entity_type):
    return s.usually(s.pick(None, *(('192.0.2.1', '2001:db8::1') if entity_type == 'ip' else ('alice', 'bob'))), '')


@generator('AlterClientQuotas', Changes.METADATA, configs=3)
def alter_client_quotas(s):
    def entry():
        types = pick_types(s)

        def operation():
            key = 'connection_creation_rate' if 'ip' in types else s.choice(CLIENT_KEYS)
            return dict(Key=s.usually(key, 'unknown', 'connection_creation_rate', CLIENT_KEYS[0]), Remove=s.chance(0.4),
                        Value=s.usually(s.pick(1e9, 2e9), 0.0, -1.0, 1e9 + 0.5, 3e9, 2.0 ** 63, 1e19))
        return dict(Entity=[dict(EntityType=kind, EntityName=pick_name(s, kind)) for kind in types],
                    Ops=s.some(operation, key=lambda op: op['Key']))
    s.send(Entries=s.some(entry, key=lambda item: repr(item['Entity'])), ValidateOnly=s.chance(0.1))


@generator('DescribeClientQuotas', configs=2)
def describe_client_quotas(s):
    def component(kind):
        name = pick_name(s, kind)
        return dict(EntityType=kind, Match=name, MatchType=s.usually(s.pick(1, 2) if name is None else 0, 0, 2, 3))
    s.send(Components=[component(kind) for kind in s.usually(pick_types(s), [], ['user', 'user'])], Strict=s.chance(0.5))
