# What a group has seen of a topic name (broker/coordinator/group/subscriptions.h). This record of
# __consumer_offsets is private. Apache Kafka and 0.13.0 skip it.
coordinator-key group_subscription_key versions 0-0 flexible none key 20000
  group string 0-
  topic string 0-

coordinator-value group_subscription_value versions 0-0 flexible 0- key 20000
  first_topic_id uuid 0-
  first_partition_count int32 0-
  assigned_topic_id uuid 0-
  since_ms int64 0-
  last_commit_ms int64 0-
