# A private API: lists the entries of alter_shared_entry.msg, which explains their fields. A broker
# answers from its own metadata, so it needs no quorum, and may lack a write of the last moments.
#
# The caller sees the entries on whose objects it has Describe. It also needs DescribeConfigs on an
# object whose operations include that or AlterConfigs. In a change of its own principal, the object's
# operations are enough too.
request list_shared_entries_request versions 0 flexible 0- key 20034
  kinds int32 0-  # One bit for each enum shared_kind, or 0 for all.
  id string 0- null 0- default null  # Selects one entry, which is returned with all objects and its body.
  known_version int64 0- default -1  # If the store still has this version, no entries are returned.
  max_changes int32 0-  # Beyond this number, only changes with a live lease are listed. 0 is no limit.
response list_shared_entries_response versions 0 flexible 0- key 20034
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  version int64 0-  # Rises with every change of the store, but not with a change of the ACLs.
  is_unchanged bool 0-  # It is `known_version`.
  is_off bool 0-  # A node runs Apache Kafka or 0.13.0, so entries cannot be written.
  principal string 0-  # The caller's.
  omitted_count int32 0-  # The changes beyond `max_changes`.
  entries []entry 0-  # The last written first.
    id string 0-
    kind int8 0-
    version int64 0-
    lease int8 0- enum 0-2  # enum shared_lease. The editor holds it, or held it.
    author writer 0-  # Its creator. The controller sets all fields except `login`.
      principal string 0-
      host string 0-  # The address from which the console connected.
      login string 0-
      time_ms int64 0-
    editor writer 0-  # Its last writer.
    expires_ms int64 0-
    summary string 0-
    object_count int32 0-
    objects []object 0-  # Without `id`, only the first SHARED_LISTED_OBJECTS_MAX.
      resource_type int8 0-
      name string 0-
      operations int32 0-
    body bytes 0- null 0- default null
