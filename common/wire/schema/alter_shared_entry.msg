# A private API: writes or deletes one of the changes, mutes and notes that consoles share. Any broker
# forwards it to the active controller. The enums and limits are in common/wire/shared_entries.h.
#
# The caller needs every operation of the entry's objects, those that are stored and those that it
# sends. Create or Delete on the cluster stands in for that on a topic, as in Kafka's own APIs.
# shared_entries.h gives the rights for a mute and a note. A renewal needs only its run.
#
# A request can be repeated safely. It fails with a message that is fit to show, and changes nothing:
#   UNSUPPORTED_VERSION     a node runs Apache Kafka or 0.13.0, so the cluster stores no entries
#   INVALID_UPDATE_VERSION  the entry exists, or has been written since the caller read it
#   FENCED_INSTANCE_ID      another run holds the lease, or this run has none to renew
#   RESOURCE_NOT_FOUND      the entry to update or renew has been deleted; a deletion succeeds
#   MESSAGE_TOO_LARGE       the entry exceeds SHARED_ENTRY_MAX_BYTES
#   POLICY_VIOLATION        the caller's share of the store is full
#   an authorization error  the caller lacks a right, or would replace the body of another principal
#   INVALID_REQUEST         anything else that is impossible
request alter_shared_entry_request versions 0 flexible 0- key 20033
  operation int8 0-  # enum shared_operation. A renewal reads only `id` and `run_id`.
  timeout_ms int32 0-  # How long a broker may wait for an active controller.
  id string 0-  # Chosen by the console; see shared_entry_is_valid_id().
  expected_version int64 0-  # The version that the caller has read, or 0 to create the entry.
  # A random number other than 0, which identifies one console's work on the entry, and a number that
  # rises with each of its writes. While that run is the last writer, `expected_version` is ignored. It
  # can therefore go on after a lost response, and its late requests overwrite nothing.
  run_id int64 0-
  sequence int32 0-
  holds_lease bool 0-  # Takes or keeps the lease. Otherwise the write releases it. Only for a change.
  login string 0-  # The operator's name on the console's machine, which nothing proves.
  kind int8 0-  # enum shared_kind. It never changes, and only a change can be updated.
  summary string 0-  # Every write replaces it. It is the text of a note.
  # A new entry needs objects. In an update, a null body keeps the stored body and objects, and
  # only the author's principal may replace them, which it does together.
  objects []object 0-
    resource_type int8 0-  # enum acl_resource_type
    name string 0-  # For the cluster, it is empty or a broker's id.
    operations int32 0-  # One bit for each enum acl_operation. It is ignored for a mute and a note.
  body bytes 0- null 0- default null  # Opaque.
response alter_shared_entry_response versions 0 flexible 0- key 20033
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  version int64 0-  # The entry's, which a renewal does not change. After a deletion, that of the store.
