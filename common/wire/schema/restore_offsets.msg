# A private API between brokers: gives a group the offsets of a topic that is being restored, except where
# it has committed one. The group may have members. It needs CLUSTER_ACTION.
request restore_offsets_request versions 0-1 flexible 0- key 20013
  group_id string 0-
  topic_id uuid 0-
  offsets []offset 0-
    partition int32 0-
    offset int64 0-
    metadata string 0-
  is_share_group bool 1-  # The offsets are its start offsets. It keeps those that its members may have moved.
response restore_offsets_response versions 0-1 flexible 0- key 20013
  error_code int16 0-
  kept_count int32 0-  # The partitions for which the group has a different offset.
