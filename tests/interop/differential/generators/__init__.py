"""Request generators, one per API. Each takes the Scenario `s`, draws all randomness from it, and calls s.send()."""
# A family without a generator of its own for an API uses the first one that was registered, so tiered_apis comes last.
from . import cluster_apis, config_apis, consumer_group_apis, group_apis, log_apis, produce_api, quota_apis, sasl_apis, share_fetch_apis, share_group_apis, share_state_apis, streams_group_apis, telemetry_apis, topic_apis, transaction_apis, tiered_apis  # noqa: F401
