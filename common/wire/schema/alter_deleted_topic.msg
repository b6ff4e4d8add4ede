# A private API: undeletes or purges a held topic (see list_deleted_topics.msg). Any broker forwards
# it to the active controller. It needs ALTER on the cluster.
#
# An undeleted topic has its former name, id, configs and group offsets. Each partition gets a leader
# once a broker has confirmed that it has a complete replica; clients can follow that with Metadata.
# An undelete by id can be repeated safely. A failure changes nothing, and has a message fit to show:
#   UNKNOWN_TOPIC_OR_PARTITION  no such topic is held
#   TOPIC_ALREADY_EXISTS        the name is in use, and `replace` is not set
#   REPLICA_NOT_AVAILABLE       partitions are lost, and `allow_lost` is not set
#   UNSUPPORTED_VERSION         the cluster has a node of Apache Kafka
#   POLICY_VIOLATION            a tenant policy would refuse it as a new topic
#   INVALID_REQUEST             anything else that is impossible
request alter_deleted_topic_request versions 0-1 flexible 0- key 20011
  topic_id uuid 0-
  purge bool 0-  # Erases the topic's data and restore points in place of undeleting it. It need not be held.
  # Deletes, and holds, a topic that has taken the name, as one does that clients create automatically.
  replace bool 0-
  allow_lost bool 0-  # Lost partitions stay offline until an unclean leader election.
  validate_only bool 0-
  new_name string 1-  # The name of the undeleted topic. Empty selects its former name.
  # Makes a purge also wait until nothing is left of earlier topics of its name. The topic need not be
  # known then, and topic_id may be zero. If only the id is known, this is its text.
  purged_name string 0- tag 10220 0-
response alter_deleted_topic_response versions 0-1 flexible 0- key 20011
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
