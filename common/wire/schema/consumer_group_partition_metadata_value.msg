coordinator-value consumer_group_partition_metadata_value versions 0-0 flexible 0- key 4
  topics []topic 0-
    topic_id uuid 0-
    topic_name string 0-
    num_partitions int32 0-
    partition_metadata []partition_metadata 0-
      partition int32 0-
      racks []string 0-
