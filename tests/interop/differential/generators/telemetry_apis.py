"""GetTelemetrySubscriptions and PushTelemetry. Kafka serves them without a plug-in, but then does not read the payload,
so every payload is valid. No push interval ends during a scenario.
"""
import uuid

from ..scenario import family, generator
from .config_apis import CLIENT_METRICS

EMPTY_METRICS = b'\x0a\x00'


@family
def telemetry(s):
    def resource(**settings):
        return [dict(ResourceType=CLIENT_METRICS, ResourceName=s.prefix + 's',
                     Configs=[dict(Name=name, Value=value) for name, value in settings.items()])]
    s.cleanups.append(lambda node: node.call('AlterConfigs', 2, Resources=resource()))
    s.request('AlterConfigs', 2, dict(Resources=resource(**{
        'metrics': s.pick('*', 'org.apache.kafka.producer.', 'a,*', ''), 'interval.ms': s.pick('200000', '3600000'),
        'match': s.pick('', 'client_id=diff.*', 'client_id=diff', 'client_source_address=127.*,client_id=.*')})))
    return {uuid.UUID(int=s.getrandbits(128)): 0 for _ in range(12)}  # The subscription id of each instance.


@generator('GetTelemetrySubscriptions', telemetry=1)
def get_telemetry_subscriptions(s):
    instance = s.choice(list(s.state))
    response = s.send(ClientInstanceId=instance)
    s.state[instance] = response['SubscriptionId'] or s.state[instance]


@generator('PushTelemetry', telemetry=1)
def push_telemetry(s):
    instance = s.choice(list(s.state))
    s.send(ClientInstanceId=s.usually(instance, uuid.UUID(int=0), uuid.UUID(int=1)), SubscriptionId=s.usually(s.state[instance], 7),
           Terminating=s.chance(0.2), CompressionType=s.usually(0, 5, -1), Metrics=s.usually(EMPTY_METRICS, b'', bytes((1 << 20) + 1)))
