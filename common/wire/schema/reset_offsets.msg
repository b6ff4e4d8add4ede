# A private API: replaces the committed offsets of a group whose members may keep running
# (broker/coordinator/group/offset_reset.h). It needs READ on the group and on each topic.
request reset_offsets_request versions 0 flexible 0- key 20030
  group_id string 0-
  step int8 0-  # An enum reset_step (common/wire/reset_step.h).
  validate_only bool 0-  # Only reports the group's state, whatever the step. It needs no topics.
  topics []topic 0-
    name string 0-
    topic_id uuid 0-
    partitions []partition 0-
      partition_index int32 0-
      offset int64 0-  # For RESET_STEP_STORE, the new offset.
      expected_offset int64 0-  # For RESET_STEP_STORE, what the previous response has reported.
response reset_offsets_response versions 0 flexible 0- key 20030
  error_code int16 0-
  error_message string 0- null 0- default null  # Also says why the state is not RESET_STATE_READY.
  state int8 0-  # An enum reset_state. RESET_STEP_STORE has stored the offsets only if it is READY.
  offsets []int64 0-  # For each partition of the request, the offset before this step, or -1.
